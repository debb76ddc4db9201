# shellcheck shell=bash
# Enters a temporary folder, and prepares release_apt: an apt-get that knows only the Debian release named.
use_release() { # codename
  local mirror
  work=$(mktemp -d)
  trap 'rm -rf "$work"' EXIT
  cd "$work" || return
  mkdir -p lists/partial archives/partial
  mirror=$(apt-get indextargets --format "\$(REPO_URI)" 'Label: Debian' | sed -n 1p)
  echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] ${mirror:?apt knows no mirror of Debian} $1 main" \
    >sources.list
  chown -R _apt .
  release_apt update
}

release_apt() {
  apt-get -qq "-oDir::Etc::SourceList=$work/sources.list" -oDir::Etc::SourceParts=- "-oDir::State::Lists=$work/lists" \
    "-oDir::Cache=$work" -oDir::State::status=/dev/null "$@"
}
