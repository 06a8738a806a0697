#!/bin/sh
# Written by quorate. Waits at boot until this guest has its addresses. The units quorate-wait-*.service limit the time.

# ifupdown2 orders itself before no target, and ifupdown configures "allow-hotplug" interfaces in units of their own. Both wait for a DHCP lease.
while [ -n "$(systemctl list-jobs --no-legend networking.service 'ifup@*.service' systemd-networkd.service)" ]; do sleep 0.2; done

# Without an interface to manage, this program would wait in vain.
if systemctl is-active --quiet systemd-networkd.service && grep -qs . /etc/systemd/network/*.network /run/systemd/network/*.network; then
  /lib/systemd/systemd-networkd-wait-online
fi

# Nothing can listen on an IPv6 address until duplicate address detection has ended.
while [ -n "$(ip -6 -o address show scope global tentative -dadfailed)" ]; do sleep 0.2; done
