# What `meson install` adds for a working service. tools/package lays these files out Debian's way instead.
shared_dir = get_option('datadir') / 'driftlock'
service = {'install_tag': 'service'}

foreach unit : ['driftlockd', 'driftlock-agent', 'driftlock-etcd', 'driftlock-probe@', 'driftlock-ptp4l@', 'driftlock-phc2sys@']
  configure_file(input: 'systemd' / unit + '.service', output: unit + '.service', capture: true,
    command: ['sed', '-e', 's|/usr/sbin/driftlockd|' + get_option('prefix') / get_option('sbindir') / 'driftlockd|',
              '-e', 's|/usr/bin/driftlock|' + get_option('prefix') / get_option('bindir') / 'driftlock|', '@INPUT@'],
    install_dir: 'lib/systemd/system', kwargs: service)
endforeach
install_data('driftlock.sysusers', rename: 'driftlock.conf', install_dir: 'lib/sysusers.d', kwargs: service)
install_data('driftlock.tmpfiles', rename: 'driftlockd.conf', install_dir: 'lib/tmpfiles.d', kwargs: service)
install_data('driftlock.udev', rename: '60-driftlockd.rules', install_dir: 'lib/udev/rules.d', kwargs: service)
install_data('driftlock.bash-completion', rename: 'driftlock',
  install_dir: get_option('datadir') / 'bash-completion/completions', kwargs: service)
install_data('etc/client.toml', 'etc/driftlockd.toml', '../../hw/linuxptp/kernel-af-xdp.conf',
  '../../hw/linuxptp/phc2sys.conf', rename: ['client.toml', 'driftlockd.toml', 'ptp4l.conf', 'phc2sys.conf'],
  install_dir: shared_dir / 'etc', kwargs: service)
install_subdir('../../hw/linuxptp', install_dir: shared_dir, install_tag: 'runtime')
install_subdir('../monitoring', install_dir: shared_dir, install_tag: 'runtime')
install_data('first-key', install_dir: shared_dir, install_tag: 'runtime')
install_man('driftlockd.8')
meson.add_install_script('set-up-service', get_option('prefix') / shared_dir,
  get_option('prefix') / get_option('bindir'), kwargs: service)
