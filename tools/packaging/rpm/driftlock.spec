# rpmbuild -tb driftlock-VERSION.tar.gz [--without daemon] [--without dpdk] [--without aes_gcm]
# RHEL 9 needs the repositories CRB and EPEL. The Python client is a wheel.
%bcond_without daemon
%bcond_without dpdk
%ifarch x86_64
%bcond_without aes_gcm
%else
%bcond_with aes_gcm
%endif
%global daemon %{?with_daemon:enabled}%{!?with_daemon:disabled}
%global fast_path %{?with_dpdk:%{daemon}}%{!?with_dpdk:disabled}

Name:           driftlock
Version:        1.0.0
Release:        1%{?dist}
Summary:        Distributed lock manager with leases and fencing tokens
License:        Apache-2.0
Source0:        driftlock-%{version}.tar.gz
%if 0%{?rhel} == 9
# RHEL 9 lacks these libraries. `spectool -g` fetches them, so that the build needs no network.
Source1:        https://github.com/marzer/tomlplusplus/archive/v3.5.3/tomlplusplus-3.5.3.tar.gz
Source2:        https://github.com/jupp0r/prometheus-cpp/archive/v1.3.0/prometheus-cpp-1.3.0.tar.gz
%endif
ExclusiveArch:  x86_64 aarch64

%if 0%{?rhel} == 9
BuildRequires:  gcc-toolset-16-gcc-c++ gcc-toolset-16-gcc-plugin-annobin
%else
BuildRequires:  gcc-c++ >= 16 libstdc++-static pkgconfig(tomlplusplus) %{?with_daemon:pkgconfig(prometheus-cpp-core)}
%endif
BuildRequires:  meson >= 0.63 pkgconfig(libsodium) pkgconfig(libxxhash)
%if %{with aes_gcm}
BuildRequires:  intel-ipsec-mb-devel >= 1.0
%endif
%if %{with daemon}
BuildRequires:  pkgconfig(CLI11) pkgconfig(spdlog) pkgconfig(libsystemd) pkgconfig(libcurl) pkgconfig(zlib)
BuildRequires:  pkgconfig(nlohmann_json) pkgconfig(libmicrohttpd) pkgconfig(gnutls) pkgconfig(eigen3) >= 3.4
BuildRequires:  protozero-devel stb-devel systemtap-sdt-devel systemd-rpm-macros
%if %{with dpdk}
BuildRequires:  pkgconfig(libdpdk) >= 22.11 pkgconfig(libbpf) >= 1.0 pkgconfig(libmnl) clang bpftool
%endif
%endif
Requires(post): systemd coreutils

%description
The daemon driftlockd, which serves locks over UDP, and the driftlock command.

%package libs
Summary:        Client libraries of driftlock

%description libs
libdriftlock takes locks; libdriftlock_clock reads a local node's clock.

%package devel
Summary:        C and C++ headers of driftlock
Requires:       %{name}-libs%{?_isa} = %{version}-%{release}

%description devel
Headers, pkg-config and CMake files for programs that use libdriftlock.

%prep
%setup -q
%if 0%{?rhel} == 9
cd tools/dependencies/wraps
mkdir tomlplusplus prometheus-cpp
tar -xf %{SOURCE1} --strip-components=1 -C tomlplusplus
tar -xf %{SOURCE2} --strip-components=1 -C prometheus-cpp
cp -r packagefiles/prometheus-cpp/. prometheus-cpp
%endif

%build
%if 0%{?rhel} == 9
. /opt/rh/gcc-toolset-16/enable
%endif
%{?set_build_flags}
meson setup build --buildtype=plain --prefix=%{_prefix} --libdir=%{_libdir} --sbindir=%{_sbindir} \
  --wrap-mode=nodownload -Daes_gcm=%{?with_aes_gcm:enabled}%{!?with_aes_gcm:disabled} \
  -Dauto_features=disabled -Ddaemon=%{daemon} -Ddpdk=%{fast_path} -Dbpf=%{fast_path}
ninja -C build %{?_smp_mflags}

%install
meson install -C build --no-rebuild --skip-subprojects --destdir %{buildroot}
%if %{with daemon}
mkdir -p %{buildroot}%{_sysconfdir}
mv %{buildroot}%{_datadir}/driftlock/etc %{buildroot}%{_sysconfdir}/driftlock

%post
systemd-sysusers driftlock.conf
systemd-tmpfiles --create driftlockd.conf
%{_datadir}/driftlock/first-key
%systemd_post driftlockd.service driftlock-agent.service

%preun
%systemd_preun driftlockd.service driftlock-etcd.service driftlock-agent.service

%postun
%systemd_postun_with_restart driftlockd.service driftlock-agent.service

%files
%license LICENSE
%dir %{_sysconfdir}/driftlock
%config(noreplace) %{_sysconfdir}/driftlock/*
%{_bindir}/driftlock
%{_bindir}/driftlock-clock
%{_sbindir}/driftlockd
%{_prefix}/lib/systemd/system/driftlock*.service
%{_prefix}/lib/sysusers.d/driftlock.conf
%{_prefix}/lib/tmpfiles.d/driftlockd.conf
%{_prefix}/lib/udev/rules.d/60-driftlockd.rules
%{_datadir}/driftlock
%{_datadir}/bash-completion/completions/driftlock
%{_mandir}/man1/driftlock*.1*
%{_mandir}/man8/driftlockd.8*
%endif

%files libs
%license LICENSE
%{_libdir}/libdriftlock*.so.1*

%files devel
%{_includedir}/driftlock*
%{_libdir}/libdriftlock*.so
%{_libdir}/pkgconfig/driftlock*.pc
%{_libdir}/cmake/driftlock
%{_mandir}/man3/libdriftlock.3*
