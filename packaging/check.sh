#!/bin/sh
# Tries the .deb, its unit, the .tar.gz and the Dockerfile's steps in a fresh Debian root. The program runs as an ordinary user, without a network.
# It needs root, debootstrap, util-linux and iproute2. DEBIAN_ROOT names a root that debootstrap has made already; it is copied.
set -eu
cd "$(dirname "$0")/.."
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
export root="$work/root"
quietly() { "$@" >"$work/log" 2>&1 || { tail -20 "$work/log"; exit 1; }; }
add() { quietly chroot "$root" sh -c "apt-get update && apt-get install -y --no-install-recommends $*"; }
# inside USER:GROUP SCRIPT. Its mounts and processes end with it.
inside() {
	unshare --net --pid --kill-child --mount sh -ec "${mounts:-}"'
		mount -t proc proc "$root/proc"; ip link set lo up
		exec env -i PATH=/usr/sbin:/usr/bin:/usr/local/go/bin chroot --userspec="$0" "$root" sh -ec "$1"' "$@"
}
job='cluster run --rounds 200 --data "$(mktemp -d -p .)/run"'

if [ -n "${DEBIAN_ROOT:-}" ]; then cp -a "$DEBIAN_ROOT" "$root"; else quietly debootstrap --variant=minbase bookworm "$root"; fi
packaging/package.sh "$root/dist"

echo "1 of 4: the .deb"
quietly inside 0:0 'dpkg -i /dist/*.deb'
quietly inside 65534:65534 "cd /tmp; $job"
add man-db systemd
inside 0:0 'man -P cat cluster-certs-renew | grep -q days; bash -ec ". /usr/share/bash-completion/completions/cluster; complete -p cluster" >/dev/null'

echo "2 of 4: the unit, with TLS"
cp packaging/check-unit.sh "$root/dist"
quietly inside 0:0 /dist/check-unit.sh
quietly inside 0:0 'dpkg -r lockstep; ! command -v cluster'

echo "3 of 4: the .tar.gz"
quietly inside 0:0 'groupdel lockstep-keys; userdel lockstep; userdel lockstep-archive; tar -C / --strip-components=1 -xf /dist/*.tar.gz; systemd-sysusers; getent group lockstep-keys; id lockstep lockstep-archive'
quietly inside 65534:65534 "cd /tmp; $job"
rm "$root/usr/bin/cluster"

echo "4 of 4: the Dockerfile"
add gcc libc6-dev # with this machine's Go and its caches, the root stands for both base images
mkdir -p "$root/usr/local/go" "$root/modules" "$root/cache"
mounts='mount --bind -r "$(go env GOROOT)" "$root/usr/local/go"; mount --bind -r "$(go env GOMODCACHE)" "$root/modules"; mount --bind "$(go env GOCACHE)" "$root/cache"'
user=0:0 folder=/
while read -r step rest <&3; do
	case "$step $rest" in
	" " | "#"* | FROM* | VOLUME*) ;;
	"COPY . "*) mkdir "$root${rest#. }" && git ls-files -z | xargs -0 cp --parents -t "$root${rest#. }" ;;
	"COPY --from="*) inside 0:0 "cp ${rest#* }" ;;
	RUN*) inside "$user" "export GOMODCACHE=/modules GOCACHE=/cache; cd $folder; $rest" ;;
	USER*) user=$rest ;;
	WORKDIR*) folder=$rest ;;
	ENTRYPOINT*) entry=$(echo "$rest" | tr -d '[]",') ;;
	*) echo "this script does not know the step $step" >&2 && exit 1 ;;
	esac
done 3<packaging/Dockerfile
mounts=
quietly inside "$user" "[ \$(id -u) != 0 ]; cd $folder; $entry ${job#cluster}"
echo "the packages work in a fresh Debian"
