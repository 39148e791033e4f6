#!/usr/bin/env bash
# Tests the Debian packages and the last stage of the Containerfile, each in a fresh Debian made by mmdebstrap.
#
#     cargo xtask release && sudo packaging/try.sh target/release-files
#
# The script needs mmdebstrap and a Debian mirror, so it is not part of .ci/run. The release's Linux binary replaces
# the one that the container's first stage would build. The script stops at the first step that fails.

set -euo pipefail
release=$(realpath "${1:?the folder with the release files}")
cd "$(dirname "$0")/.."
work=$(mktemp -d)
trap 'rm -rf --one-file-system "$work"' EXIT

# Runs the server command $2 on 127.0.0.1 in the root $1, restarts and reloads it, and then runs the remaining arguments.
serves() {
    unshare --net --pid --fork --kill-child --mount-proc="$1/proc" bash -eus "$@" <<'TRY'
root=$1 command=$2
shift 2
ip link set lo up
start() { chroot "$root" sh -c "exec $command" & sleep 3; }
stop() { kill -TERM $!; wait $!; }
start
chroot "$root" winstorm-wins register KEPT 192.0.2.7 --server 127.0.0.1
stop
start
kill -HUP $!
chroot "$root" winstorm-wins query KEPT --server 127.0.0.1
chroot "$root" "$@"
stop
TRY
}

root=$work/package
mmdebstrap --quiet --variant=apt bookworm "$root"
cp -a "$root" "$work/container"

echo "== the packages"
cp "$release"/winstorm_*.deb "$root/winstorm.deb"
cp "$release"/winstorm-wins_*.deb "$root/winstorm-wins.deb"
chroot "$root" sh -c 'apt-get update && apt-get install -y --no-install-recommends \
    systemd curl python3-prometheus-client /winstorm.deb /winstorm-wins.deb' > /dev/null
chroot "$root" winstorm --version
# The server must not need the simulator.
chroot "$root" dpkg --purge winstorm
complaints=$(chroot "$root" systemd-analyze verify winstorm-wins.service 2>&1)
[ -z "$complaints" ] || { echo "$complaints"; exit 1; }
[ "$(chroot "$root" systemctl is-enabled winstorm-wins)" = disabled ]
# What systemd would do for the unit: a folder, a user, one capability, the settings.
install -d -o 65534 "$root/var/lib/winstorm"
user="setpriv --reuid 65534 --no-new-privs --inh-caps +net_bind_service --ambient-caps +net_bind_service"
sed -i 's/^#metrics/metrics/' "$root/etc/winstorm/wins.toml"
chroot "$root" winstorm-wins serve --config /etc/winstorm/wins.toml --check-config
serves "$root" "$user $(sed -n 's/^ExecStart=//p' packaging/winstorm-wins.service)" \
    sh -c 'curl -fsS --noproxy "*" 127.0.0.1:9137/metrics | python3 -c "
import sys, prometheus_client.parser as parser
found = {it.name: it for it in parser.text_fd_to_metric_families(sys.stdin)}
assert found[sys.argv[1]].samples[0].value > 0
print(*found)" winstorm_wins_records'
chroot "$root" dpkg --purge winstorm-wins
[ ! -e "$root/etc/winstorm/wins.toml" ]
[ -s "$root/var/lib/winstorm/wins.redb" ]

echo "== the container"
root=$work/container
while read -r -u 3 step rest; do
    case $step in
        COPY) install "$release/winstorm-wins" "$root/${rest##* }" ;;
        RUN) chroot "$root" sh -c "$rest" > /dev/null ;;
        USER) user="setpriv --reuid ${rest%:*} --regid ${rest#*:} --clear-groups" ;;
        ENTRYPOINT) serves "$root" "$user $(tr -d '[],' <<< "$rest") --listen 127.0.0.1" true ;;
    esac
done 3< <(sed '1,/^FROM .*debian/d' packaging/Containerfile)
echo "== both serve names and keep their records"
