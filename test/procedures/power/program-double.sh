#!/bin/sh
# A test double for the nodes' program, in place of python3. A node reports power-report.json, or power-SHUTDOWN_OR_STARTUP.json once that was requested.
cd "$QUORATE_ROOT" || exit
case $3 in
request-*)
  [ ! -e power-fails-once ] || { rm power-fails-once && exit 1; }
  shift 2
  echo "$*" >>power-requests
  cp "power-${1#request-}.json" power-report.json
  ;;
*) cat power-report.json ;;
esac
