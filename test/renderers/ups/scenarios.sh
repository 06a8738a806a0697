#!/bin/sh
# Runs one scenario on the real NUT, with dummy-ups. $1 the folder with the rendered files of n1 (primary) and n2, $2 the scenario. Prints what went wrong.
# Needs new network, mount and PID namespaces. Each daemon gets its own /etc/nut and /run, a harmless SHUTDOWNCMD, and shorter times.
set -eu
[ "$$" = 1 ] || { echo 'not in a new PID namespace'; exit 1; }
mount -t tmpfs -o mode=755 tmpfs /mnt
cp -r "$1/n1" "$1/n2" /mnt
[ ! -e /usr/bin/systemctl ] || mount --bind /bin/false /usr/bin/systemctl
ip link set lo up
ip address add 192.0.2.11/32 dev lo
export NUT_CONFPATH=/etc/nut NUT_STATEPATH=/run/nut
for node in n1 n2; do
  cd "/mnt/$node"
  install -d -m 770 -g nut run/nut
  sed -i -e "s|^SHUTDOWNCMD .*|SHUTDOWNCMD \"touch /mnt/$node/down\"|" -e "s|/etc/killpower|/mnt/$node/killpower|" -e 's/^\(POLLFREQ[A-Z]*\) .*/\1 1/' etc/nut/upsmon.conf
  if grep -q -e systemctl -e /etc/killpower etc/nut/upsmon.conf; then exit 1; fi
  chgrp -R nut etc/nut
done
sed -i '1i pollinterval = 1' /mnt/n1/etc/nut/ups.conf

# $1 node, then a command.
on() {
  # shellcheck disable=SC2016
  exec unshare -mp --fork --kill-child --mount-proc sh -ec 'mount --bind "/mnt/$0/etc/nut" /etc/nut; mount --bind "/mnt/$0/run" /run; "$@"; exit' "$@"
}
fail() {
  echo "$1"
  tail -n 15 /mnt/*.log
  exit 1
}
# $1 seconds, then a command.
within() {
  tries=$(($1 * 4))
  shift
  until "$@" >/dev/null 2>&1; do
    tries=$((tries - 1))
    [ "$tries" -gt 0 ] || fail "timed out: $*"
    sleep 0.25
  done
}
has_status() { upsc ups@127.0.0.1 ups.status | grep -qx "$1"; }
write_status() { echo "ups.status: $1" >/mnt/ups.new && mv /mnt/ups.new /mnt/ups.dev; }
# Waits until both monitors have seen it.
set_status() {
  write_status "$1"
  within 20 has_status "$1"
  sleep 2
}
set_timers() { sed -i -e "s/time-is-up [0-9]\+/time-is-up $1/" -e "s/contact-lost [0-9]\+/contact-lost $2/" /mnt/n?/etc/nut/upssched.conf; }
start_server() {
  on n1 /sbin/upsd -F >>/mnt/upsd.log 2>&1 &
  server=$!
  within 20 upsc ups@127.0.0.1 ups.status
}
stop_server() { kill -9 "$server"; }
# Runs the unit's ExecStartPre too.
start_monitor() {
  rm -f "/mnt/$1/run/nut/upsmon.pid"
  before=$(sed -n "s|^ExecStartPre=||; T; s|/etc/killpower|/mnt/$1/killpower|; p" "/mnt/$1/etc/systemd/system/nut-monitor.service.d/quorate.conf")
  on "$1" sh -c "$before; exec /sbin/upsmon -F" >>"/mnt/$1.log" 2>&1 &
  echo $! >"/mnt/$1/pid"
}
stop_monitor() { kill -9 "$(cat "/mnt/$1/pid")"; }
has_logins() { [ "$(upsc -c ups@127.0.0.1 | wc -l)" = "$1" ]; }
# $1 the status.
start_ups() {
  write_status "$1"
  # shellcheck disable=SC2046
  on n1 $(sed -n 's/^ExecStart=//p' /mnt/n1/etc/systemd/system/nut-driver@ups.service) >/mnt/driver.log 2>&1 &
  within 20 test -S /mnt/n1/run/nut/dummy-ups-ups
  start_server
  within 20 has_status "$1"
}
start_all() {
  start_ups "$1"
  start_monitor n1
  start_monitor n2
  within 20 has_logins 2
}
expect_down() { for node; do within 25 test -e "/mnt/$node/down"; done; }
# $1 seconds.
expect_up() {
  sleep "$1"
  for node in n1 n2; do
    if [ -e "/mnt/$node/down" ] || ! kill -0 "$(cat "/mnt/$node/pid")"; then fail "$node has shut down"; fi
  done
}
# The real upssched dies like this now and then. upsmon makes the first call.
kill_first_timer_restart() {
  cp /sbin/upssched /mnt/upssched
  cat >/mnt/dying-upssched <<'END'
#!/bin/sh
if [ "$NOTIFYTYPE" = ONBATT ] && ! mkdir /run/nut/started && mkdir /run/nut/died; then kill -PIPE $$; fi 2>/dev/null
exec /mnt/upssched
END
  chmod 755 /mnt/dying-upssched
  mount --bind /mnt/dying-upssched /sbin/upssched
}
# dummy-ups cannot switch anything off, but logs the attempt.
cuts_power() { (on n1 /lib/systemd/system-shutdown/nutshutdown) 2>&1 | grep -q 'Initiating UPS shutdown'; }

set_timers 600 600
case $2 in
long-outage)
  set_timers 6 600
  start_all OL
  set_status OB
  expect_up 0
  expect_down n1 n2
  cuts_power || fail 'the hook does not cut the power'
  ;;
short-outage)
  set_timers 10 600
  start_all OL
  set_status OB
  set_status OL
  expect_up 9
  ;;
restart-on-battery)
  start_all OB
  stop_monitor n1
  stop_monitor n2
  set_timers 3 600
  start_monitor n2
  expect_down n2
  ;;
low-battery)
  start_all OL
  set_status OB
  expect_up 0
  write_status 'OB LB'
  expect_down n1 n2
  ;;
unwritable-flags)
  start_all OL
  for name in on-battery shut-down; do ln -s /missing/file "/mnt/n2/run/nut/quorate-$name"; done
  stop_monitor n1
  write_status 'OB LB'
  expect_down n2
  ;;
low-battery-after-self-test)
  start_all OL
  set_status 'OB LB CAL'
  set_status 'OL LB'
  expect_up 1
  write_status 'OB LB'
  expect_down n1 n2
  ;;
calibration)
  set_timers 2 600
  kill_first_timer_restart
  start_all 'OB CAL'
  expect_up 6
  write_status OB
  expect_down n1 n2
  ;;
order-of-primary)
  sed -i 's/time-is-up 600/time-is-up 3/' /mnt/n1/etc/nut/upssched.conf
  start_all OB
  expect_down n1 n2
  ;;
contact-lost-on-mains)
  set_timers 600 2
  start_all OL
  set_status 'OB CAL'
  set_status 'OL BYPASS'
  stop_server
  stop_monitor n1
  start_monitor n1
  expect_up 7
  ;;
contact-lost-on-battery)
  set_timers 600 3
  start_all OB
  sleep 2
  [ ! -e /mnt/n2/run/nut/quorate-shut-down ] || fail 'the path unit would start the shutdown'
  stop_server
  expect_down n1 n2
  [ -e /mnt/n2/run/nut/quorate-shut-down ] || fail 'the path unit would not start the shutdown'
  ;;
server-restart-on-battery)
  set_timers 600 10
  start_all OB
  sleep 2
  stop_server
  sleep 2
  rm -f /mnt/n1/run/nut/upsd.pid
  start_server
  expect_up 10
  ;;
stale-flags)
  printf 'upsmon-shutdown-file' >/mnt/n1/killpower
  start_all 'FSD OL'
  expect_up 4
  stop_monitor n1
  rm /mnt/n1/run/nut/upsmon.pid
  if cuts_power; then fail 'a reboot cuts the power'; fi
  ;;
wrong-password)
  sed -i 's/"ups.secondary/"other/' /mnt/n2/etc/nut/upsmon.conf
  start_ups 'OB LB'
  start_monitor n2
  expect_down n2
  ;;
*) fail "unknown scenario $2" ;;
esac
