#!/bin/sh
# check.sh runs this in its Debian root, where no systemd runs. It starts the unit's command with the unit's user, group and the example's options,
# as a cluster of one replica, renews the certificate, and starts the archive's writer likewise.
set -eux
unit=/usr/lib/systemd/system/lockstep@.service conf=/usr/share/doc/lockstep/n1.conf
value() { sed -n "s/^$1=//p" "$2" | sed 's/%i/n1/g'; }
install_keys() { sh -ec "$(sed -n 's/^#   install/install/p' $conf)"; }

said=$(systemd-analyze verify lockstep@n1.service lockstep-archive@demo.service lockstep-move@n1.service lockstep-archive-move@demo.service 2>&1)
[ -z "$said" ] # a mistyped setting is only a warning

cd /root
cluster certs init certs n1 --days 30
cluster token add certs archive --role backup
install_keys
user=$(value User $unit)
install -d -o "$user" -m 700 "/var/lib/$(value StateDirectory $unit)"
CLUSTER=demo RAFT=127.0.0.1:7000 HTTP=127.0.0.1:8000 PEERS= OPTIONS=$(value OPTIONS $conf) \
	setpriv --reuid "$user" --regid "$user" --groups "$(value SupplementaryGroups $unit)" --no-new-privs sh -c "exec $(value ExecStart $unit)" &
export LOCKSTEP_NODES=127.0.0.1:8000 LOCKSTEP_CA=certs/ca.crt LOCKSTEP_TOKEN_FILE=certs/read.token
cluster status --wait=3m
cluster certs renew certs
install_keys
timeout 180 sh -c 'until cluster logs | grep "new certificates are in use"; do sleep 1; done'
replica=$!

unit=/usr/lib/systemd/system/lockstep-archive@.service conf=/usr/share/doc/lockstep/archive-demo.conf
value() { sed -n "s/^$1=//p" "$2" | sed 's/%i/demo/g; s/10.0.0.4/127.0.0.1/'; }
install_keys
archive=/var/lib/$(value StateDirectory $unit)
user=$(value User $unit)
install -d -o "$user" -m 700 "$archive"
LOCKSTEP_CA=$(value LOCKSTEP_CA $conf) LOCKSTEP_TOKEN_FILE=$(value LOCKSTEP_TOKEN_FILE $conf) OPTIONS=$(value OPTIONS $conf) \
	setpriv --reuid "$user" --regid "$user" --groups "$(value SupplementaryGroups $unit)" --no-new-privs sh -c "exec $(value ExecStart $unit)" &
timeout 180 sh -c "until cluster verify $archive; do sleep 1; done"
kill $!
wait $!
kill $replica
wait $replica
