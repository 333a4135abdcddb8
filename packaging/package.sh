#!/bin/sh
# Builds lockstep_VERSION_ARCH.deb and lockstep-VERSION-linux-ARCH.tar.gz in dist/, or in the folder that is named. It needs Go, gcc and dpkg-deb.
set -eu
umask 022
cd "$(dirname "$0")/.."
out=$(realpath -m "${1:-dist}")
root=$(mktemp -d)
trap 'rm -rf "$root"' EXIT
chmod 755 "$root"

commit=$(git rev-parse --short=12 HEAD 2>/dev/null || echo unknown)
when=$(git show -s --format=%cd --date=format:%Y%m%d%H%M%S HEAD 2>/dev/null || echo 0)
# For dpkg, "~dev" sorts before the release that it leads to.
release=$(sed -n 's/^const Release = "\(.*\)"$/\1/p' internal/host/buildid/release.go | tr - '~')
version=${release:?no release number}+git$when.$commit
arch=$(dpkg --print-architecture)

go build -trimpath -ldflags="-s -w" -o "$root/usr/bin/cluster" ./cmd/cluster
program=$root/usr/bin/cluster
"$program" manual "$root/usr/share/man/man1"
gzip -9n "$root"/usr/share/man/man1/*.1
install -d "$root/usr/share/bash-completion/completions" "$root/usr/share/zsh/vendor-completions" "$root/usr/share/fish/vendor_completions.d"
"$program" completion bash >"$root/usr/share/bash-completion/completions/cluster"
"$program" completion zsh >"$root/usr/share/zsh/vendor-completions/_cluster"
"$program" completion fish >"$root/usr/share/fish/vendor_completions.d/cluster.fish"
install -Dm644 -t "$root/usr/lib/systemd/system" packaging/*.service
install -Dm755 -t "$root/usr/lib/lockstep" packaging/move-data
install -d "$root/etc/lockstep" "$root/usr/lib/sysusers.d"
printf '%s\n' 'g lockstep-keys -' 'u lockstep -' 'u lockstep-archive -' >"$root/usr/lib/sysusers.d/lockstep.conf"
install -Dm644 -t "$root/usr/share/lockstep" packaging/monitoring/grafana.json packaging/monitoring/alerts.yml packaging/monitoring/prometheus.yml
packaging/sources.sh "$root/usr/share/lockstep/src"
packaging/manual.sh "$root/usr/share/doc/lockstep"
install -m644 -t "$root/usr/share/doc/lockstep" packaging/n1.conf packaging/archive-demo.conf
install -Dm644 LICENSE "$root/usr/share/doc/lockstep/copyright"
packaging/notices.sh "$program" >"$root/usr/share/doc/lockstep/THIRD-PARTY-NOTICES"

mkdir -p "$out"
tar -C "$root" --owner=0 --group=0 --numeric-owner --sort=name --transform "s,^\./,lockstep-$version/," -czf "$out/lockstep-$version-linux-$arch.tar.gz" ./etc ./usr

# The program says which C library it needs at least.
libc=$(objdump -T "$program" | grep -o 'GLIBC_[0-9.]*' | sort -uV | tail -1 | cut -d_ -f2)
install -d "$root/DEBIAN"
cat >"$root/DEBIAN/control" <<END
Package: lockstep
Version: $version
Architecture: $arch
Maintainer: Lockstep
Installed-Size: $(du -sk "$root/usr" | cut -f1)
Depends: libc6 (>= $libc), libgcc-s1, passwd
Section: utils
Priority: optional
Description: replicated WebAssembly programs whose replicas are compared
 Lockstep runs WebAssembly programs on several replicas, compares the hash of
 their whole state after every round of messages, and breaks the cluster on
 purpose to see whether they still agree.
END
# No replica is restarted: the operator upgrades them one by one.
cat >"$root/DEBIAN/postinst" <<'END'
#!/bin/sh
set -e
groupadd --system --force lockstep-keys
for user in lockstep lockstep-archive; do
	getent passwd $user >/dev/null || useradd --system --user-group --home-dir / --shell /usr/sbin/nologin $user
done
[ ! -d /run/systemd/system ] || systemctl daemon-reload
END
chmod 755 "$root/DEBIAN/postinst"
dpkg-deb --root-owner-group -Zxz --build "$root" "$out/lockstep_${version}_$arch.deb" >/dev/null
ls -1 "$out"/lockstep*"$version"*
