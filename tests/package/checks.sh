#!/usr/bin/env bash
# checks.sh PACKAGE.deb installs the package, uses its service as docs/operations.md says, and purges it. run.sh runs it.
set -Eeuo pipefail
package=$1
url=http://127.0.0.1:8080
trap 'echo "FAILED in line $LINENO: $BASH_COMMAND"' ERR
trap 'if [ $? != 0 ]; then journalctl --no-pager --lines 40 --unit raftmetrics; fi' EXIT

property() { systemctl show --value --property "$1" raftmetrics; }
ready() { curl -fsS --retry 100 --retry-delay 1 --retry-max-time 30 --retry-all-errors -o /dev/null "$url/readyz" 2>/dev/null; }
request() { curl -fsS -H "Authorization: Bearer $(cat /etc/raftmetrics/token)" "$@"; }
# ended waits for the end of a process.
ended() { timeout 10 tail --pid "$1" --follow /dev/null; }
# expect WHAT ACTUAL WANT
expect() {
	if [ "$2" != "$3" ]; then
		echo "$1 is '$2', want '$3'"
		return 1
	fi
	echo "$1: $2"
}
# traces lists the package's files. Container images that were built on this machine have some of the same name.
traces() {
	find /etc /usr /var /run -xdev -name '*raftmetrics*' -not -path '/var/lib/dpkg/*' -not -path '/var/log/*' \
		-not -path '/var/lib/docker/*' -not -path '/var/lib/containerd/*' 2>/dev/null || true
}

expect "traces before the installation" "$(traces)" ""
dpkg -i "$package"
# Before version 254 systemd does not know two of the options, and ignores them.
expect "remarks of systemd-analyze" "$(systemd-analyze verify raftmetrics.service 2>&1 | grep raftmetrics |
	grep -v "Unknown key.* 'Restart\(Steps\|MaxDelaySec\)'" || true)" ""
expect "at boot" "$(systemctl is-enabled raftmetrics)" enabled
ready
expect "the token's owner and rights" "$(stat -c '%U %a' /etc/raftmetrics/token)" "raftmetrics 600"
expect "the data's owner and rights" "$(stat -c '%U %a' /var/lib/raftmetrics)" "raftmetrics 700"
expect "the server's user" "$(stat -c %U "/proc/$(property MainPID)")" raftmetrics
expect "response to the public token" \
	"$(curl -s -o /dev/null -w '%{http_code}' -H 'Authorization: Bearer local-dev-token-123' "$url/metrics")" 401
expect "response on another address than 127.0.0.1" "$(curl -s http://127.0.0.2:8080/livez || echo none)" none

request "$url/metrics" -d '{"metric_name": "cpu_usage", "value": 75.5}'
echo
raftmetrics health
expect "a command with the installed token" "$(raftmetrics query cpu_usage --agg count -o csv | tail -n 1)" 1

pid=$(property MainPID)
systemctl reload raftmetrics
grep --quiet --max-count 1 'configuration reloaded' < <(exec timeout 10 journalctl --follow --lines all --unit raftmetrics)
expect "process after a reload" "$(property MainPID)" "$pid"

systemctl restart raftmetrics
systemctl reload raftmetrics
ready
expect "restarts after a reload that follows the start" "$(property NRestarts)" 0
pid=$(property MainPID)
for signal in HUP PIPE USR1 USR2 ALRM; do kill -s "$signal" "$pid"; done
ready
expect "process after stray signals" "$(property MainPID)" "$pid"

token=$(cat /etc/raftmetrics/token)
dpkg -i "$package"
ready
expect "the same token after an upgrade" "$([ "$(cat /etc/raftmetrics/token)" = "$token" ] && echo yes)" yes
expect "another process after an upgrade" "$([ "$(property MainPID)" != "$pid" ] && echo yes)" yes
expect "the sample after an upgrade" "$(request "$url/metrics/cpu_usage" | grep -o '"value":75.5')" '"value":75.5'

expect "pause before a restart" "$(property RestartUSec)" 5s
folder=/run/systemd/system/raftmetrics.service.d
mkdir "$folder"
printf '[Service]\nRestartSec=100ms\nRestartSteps=0\n' >"$folder/quick.conf"
systemctl daemon-reload
for signal in ABRT SEGV KILL; do
	pid=$(property MainPID)
	kill -s "$signal" "$pid"
	ended "$pid"
	ready
	expect "the sample after SIG$signal" "$(request "$url/metrics/cpu_usage" | grep -o '"value":75.5')" '"value":75.5'
done
cp -p /etc/raftmetrics/raftmetrics.conf /opt/checks/right.conf
echo 'SHARDS=many' >>/etc/raftmetrics/raftmetrics.conf
restarts=$(property NRestarts)
systemctl kill --signal KILL raftmetrics
for _ in {1..100}; do
	if [ "$(property NRestarts)" -ge $((restarts + 7)) ]; then break; fi # systemd's default gives up after 5 in 10 s
	sleep 0.1
done
expect "started again with a wrong configuration" "$([ "$(property NRestarts)" -ge $((restarts + 7)) ] && echo yes)" yes
cp -p /opt/checks/right.conf /etc/raftmetrics/raftmetrics.conf
ready
expect "the sample once the configuration is right" "$(request "$url/metrics/cpu_usage" | grep -o '"value":75.5')" '"value":75.5'
rm -r "$folder"
systemctl daemon-reload

cd /tmp
raftmetrics backup create nightly.tar
request "$url/metrics" -o /dev/null -d '{"metric_name": "cpu_usage", "value": 1}'
raftmetrics backup restore nightly.tar --data-dir restored
bash -c "$(sed -n '/^## Put the new node into service/,/^## /s/^ *sudo //p' /opt/checks/backup.md)"
ready
expect "the sample after a restore" "$(request "$url/metrics/cpu_usage" | grep -o '"value":75.5')" '"value":75.5'
rm -r /var/lib/raftmetrics.old

systemctl stop raftmetrics
expect "exit code after a stop" "$(property Result) $(property ExecMainStatus)" "success 0"

dpkg --remove raftmetrics
expect "the token after a removal" "$(cat /etc/raftmetrics/token)" "$token"
dpkg --purge raftmetrics
expect "traces after a purge" "$(traces)" ""
expect "the user and group after a purge" "$(getent passwd raftmetrics || getent group raftmetrics || echo none)" none
