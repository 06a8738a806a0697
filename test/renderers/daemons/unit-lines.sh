#!/bin/sh
# What tests with real daemons use in place of systemd, inside a namespace of their own.
mount -t tmpfs tmpfs /run || exit 199
ip link set lo up
mkdir /run/bin
PATH=/run/bin:$PATH

# The test double of systemctl: the state of the system is in /run/state, and a reload signals the daemon whose pid is in /run/main.
cat >/run/bin/systemctl <<'END'
#!/bin/sh
case $1 in
is-system-running) cat /run/state ;;
reload) echo reload >>/run/reloads && kill -HUP "$(cat /run/main)" ;;
esac
END
chmod +x /run/bin/systemctl
echo starting >/run/state
: >/run/reloads

# $1 a drop-in, $2 a key such as ExecStartPre, $3 the unit's instance: runs the commands of that key.
run_lines() { sed -n "s/^$2=-\{0,1\}//p" "$1" | sed "s/%i/${3-}/g" >"/run/$2" && MAINPID=$(cat /run/main 2>/dev/null) sh "/run/$2" >&2; }

# Repeats a command until it succeeds, for 30 s at most.
eventually() {
  limit=$(($(date +%s) + 30))
  until "$@" >/dev/null 2>&1; do
    [ "$(date +%s)" -lt "$limit" ] || return 1
    sleep 0.1
  done
}
