#!/usr/bin/env bash
# archive.sh NAME FILE... prints a release archive: the directory NAME with the files and the manual. It depends on
# nothing but their content and the commit.
set -euo pipefail
here=$(dirname "$0")
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
"$here/manual.sh" "$scratch/$1"
cp "${@:2}" "$scratch/$1"
tar -c -C "$scratch" --sort=name --owner=0 --group=0 --numeric-owner --mode=u+w,go=rX \
	--mtime="@$(git -C "$here" log -1 --format=%ct)" "$1" | gzip -n
