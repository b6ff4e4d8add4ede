#!/usr/bin/env bash
# Stands for an application's tests: writes a record in a transaction, and reads it in a group. The argument is HOST:PORT.
set -eu
echo paid | timeout 120 kcat -P -b "$1" -t orders -X transactional.id=shop
[ "$(timeout 120 kcat -b "$1" -G billing -X auto.offset.reset=earliest -c 1 orders)" = paid ]
