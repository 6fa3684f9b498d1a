#!/usr/bin/env bash
# notices.sh prints the third-party notices of the program for the platform that go builds for. It reads the licences of
# the linked packages from the module cache, so after a build it needs no network.
set -euo pipefail
cd "$(dirname "$0")/.."
export LC_ALL=C
go=${GO:-go}
libraries=deploy/duckdb-libraries.txt
licences=deploy/duckdb-licences.txt

fail() {
	echo "notices: $*" >&2
	exit 1
}
heading() { printf '\n======== %s\n\n' "$*"; }

# Each line is a module, its version, its directory, and a directory from there down to a linked package.
directories=$("$go" list -buildvcs=false -deps \
	-f '{{with .Module}}{{if not .Main}}{{.Path}}|{{.Version}}|{{.Dir}}|{{$.Dir}}{{end}}{{end}}' . |
	awk -F '|' -v OFS='|' '{ print; while ($4 != $3 && sub("/[^/]*$", "", $4)) print }' | sort -u)
grep -qF "/duckdb-go-bindings|$(sed -n 's/^# version //p' $libraries)" <<<"$directories" ||
	fail "$libraries is for another version of DuckDB"

echo "RaftMetrics contains the following third-party software and data. These terms apply to them, not to RaftMetrics."
heading "The Go standard library"
cat "$("$go" env GOROOT)/LICENSE"
heading "The demo data, from the Numenta Anomaly Benchmark"
cat adapters/cli/demodata/LICENSE

shopt -s nullglob nocaseglob
while IFS='|' read -r module version root directory; do
	files=("$directory"/{licen[cs]e,copying,copyright,notice,patents}*)
	if [ "$directory" = "$root" ]; then
		[ ${#files[@]} -gt 0 ] || fail "$module has no licence file"
		heading "$module $version"
		echo "Source: https://pkg.go.dev/$module@$version"
	fi
	for file in "${files[@]}"; do
		if [[ -f $file && $file != *.go ]]; then
			printf '\n-------- %s\n\n' "${file#"$root"/}"
			cat "$file"
		fi
	done
done <<<"$directories"

heading "Libraries in DuckDB"
echo "The MIT, BSD and Apache licences are printed above, and the others below. They apply with these copyright notices."
grep -v '^#' $libraries | while IFS='|' read -r directory licence copyright; do
	for name in ${licence// AND / }; do
		[[ $name =~ ^(MIT|BSD-|Apache-) ]] || grep -q "^-------- $name " $licences || fail "$licences lacks $name"
	done
	printf '\n%s\nCopyright (c) %s\nLicence: %s\n' "${directory##*/}" "$copyright" "$licence"
	echo "Source and licence text: https://github.com/duckdb/duckdb/tree/$(sed -n 's/^# tag //p' $libraries)/$directory"
done
cat $licences
