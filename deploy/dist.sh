#!/usr/bin/env bash
# Makes the files of a release in out/dist. make dist and make dist-ARCH run it in the root of the checkout.
#
#   deploy/dist.sh pack VERSION ARCH   packs out/dist/ARCH/sluice, with bin/sluice as the program for this machine
#   deploy/dist.sh sums [KEY]          writes the checksums of all files, and signs them with a private SSH key
set -euo pipefail
readonly dist=out/dist

pack() {
  local version=$1 arch=$2
  local stage=$dist/$arch name=$dist/sluice-$version-linux-$arch
  # The times of all files are that of the commit, so that the same commit gives the same files.
  SOURCE_DATE_EPOCH=$(git log -1 --format=%ct)
  export SOURCE_DATE_EPOCH
  local packer=(bin/dist -version "$version" -arch "$arch" -time "$SOURCE_DATE_EPOCH")

  "${GO:-go}" build -C test/tools -o "$PWD/bin/dist" ./dist
  rm -rf "$stage"/{package,archive} "$dist"/*-"$arch".*
  PREFIX=/usr DESTDIR=$stage/package deploy/install.sh "$stage/sluice" bin/sluice
  PREFIX=/usr/local DESTDIR=$stage/archive deploy/install.sh "$stage/sluice" bin/sluice
  "${packer[@]}" "$stage/package" "$name".{deb,rpm,oci.tar,cdx.json,licenses.txt}
  "${packer[@]}" "$stage/archive/usr/local" "$name.tar.gz"
  rm -r "$stage"
}

sums() {
  rm -f "$dist/SHA256SUMS.sig"
  (cd "$dist" && sha256sum sluice-* >SHA256SUMS)
  if [[ -n ${1:-} ]]; then
    ssh-keygen -Y sign -n sluice-release -f "$1" "$dist/SHA256SUMS"
  fi
}

case ${1:-} in
  pack | sums) "$@" ;;
  *) echo 'Usage: deploy/dist.sh pack VERSION ARCH, or deploy/dist.sh sums [KEY]' >&2 && exit 2 ;;
esac
