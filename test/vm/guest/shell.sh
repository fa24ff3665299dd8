#!/bin/bash
# Runs the test's scripts as root. A request is a script in base64 on one line, and its response is
# a line with the exit status and the output in base64.
port=(/dev/vport*p1)
exec 3<>"${port[0]}"
while read -r script <&3; do
  bash -e -o pipefail -c "$(base64 -d <<<"$script")" </dev/null &>/run/test-output 3>&-
  echo "$? $(base64 -w0 /run/test-output)" >&3
done
