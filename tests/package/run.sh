#!/usr/bin/env bash
# run.sh PACKAGE.deb boots a copy of this machine, in which checks.sh installs the package, uses and purges it. The copy
# is an overlay in memory over the root file system, with its own systemd, network and processes: this machine does not
# change, and nothing is left behind. Needs root, Debian and the package systemd, which need not run this machine.
# CHECKS names another script to run, NETWORK an existing network namespace, and SECONDS_MAX another time limit.
set -euo pipefail
seconds_max=${SECONDS_MAX:-120}
here=$(cd "$(dirname "$0")" && pwd)
package=$(realpath "$1")

if [ $# = 1 ]; then
	scratch=$(mktemp -d)
	trap 'rmdir "$scratch"' EXIT
	unshare --mount --propagation private "$0" "$package" "$scratch"
	exit
fi

# From here on mounts are visible to this process only, and end with it.
scratch=$2
mount -t tmpfs tmpfs "$scratch"
cd "$scratch"
mkdir changes work root cgroup
mount -t overlay -o lowerdir=/,upperdir=changes,workdir=work overlay root

# The copy starts none of this machine's services and mounts none of its disks.
rm -rf root/etc/systemd/system/*.wants root/etc/crypttab root/usr/sbin/policy-rc.d
: >root/etc/fstab
mount -t tmpfs -o mode=755 tmpfs root/run
mount -t tmpfs tmpfs root/tmp
mount -t sysfs -o ro sysfs root/sys
mount -t tmpfs -o mode=755 tmpfs root/dev
cp -a /dev/{null,zero,full,random,urandom,tty} root/dev
ln -s pts/ptmx root/dev/ptmx
touch root/dev/console

mkdir root/opt/checks
cp "${CHECKS:-$here/checks.sh}" root/opt/checks/checks.sh
cp "$package" "$here/../../docs/operations/backup.md" root/opt/checks
cat >root/etc/systemd/system/checks.service <<EOF
[Unit]
SuccessAction=exit
FailureAction=exit
[Service]
Type=oneshot
ExecStart=/bin/bash /opt/checks/checks.sh /opt/checks/$(basename "$package")
StandardOutput=file:/opt/checks/output
StandardError=inherit
EOF

# All processes of the copy are in a control group of their own.
mount -t cgroup2 cgroup2 cgroup
group=$scratch/cgroup/raftmetrics-package-$$
mkdir "$group"
remove_group() {
	for _ in {1..50}; do # killed processes take a moment to end
		if find "$group" -depth -type d -exec rmdir {} + 2>/dev/null; then return; fi
		sleep 0.1
	done
	echo "could not remove the control group $group" >&2
}
trap remove_group EXIT

# /proc/sys is read-only, and modules and the clock are out of reach: those are the machine's, not the copy's.
boot='
	cd root
	mount -t proc proc proc
	mount --bind proc/sys proc/sys
	mount -o remount,bind,ro proc/sys
	mount -t cgroup2 cgroup2 sys/fs/cgroup
	pivot_root . mnt
	umount --lazy /mnt
	exec env -i container=test PATH=/usr/sbin:/usr/bin:/sbin:/bin \
		setpriv --bounding-set=-sys_module,-sys_time /lib/systemd/systemd --unit=checks.service'
network=(unshare --net)
if [ -n "${NETWORK:-}" ]; then network=(nsenter "--net=/run/netns/$NETWORK"); fi
code=0
timeout --signal KILL "$seconds_max" "${network[@]}" bash -c '
	echo $$ >"$0/cgroup.procs"
	exec unshare --mount --cgroup --pid --fork --kill-child --uts --ipc bash -ec "$1"' "$group" "$boot" || code=$?
cat root/opt/checks/output
if [ "$code" != 0 ]; then echo "the package failed its checks (exit code $code)" >&2; fi
exit "$code"
