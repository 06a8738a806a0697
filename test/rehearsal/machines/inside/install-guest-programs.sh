#!/bin/sh
# Lets a twin's node use the programs of the simulated hosts, which expect the folders of all nodes side by side. The machines share only /etc/pve, so each
# node's "run" is /etc/pve/sim/NODE. The arguments are the nodes.
own=$(uname -n)
for node; do
  mkdir -p "/var/lib/sim/$node/etc"
  echo "$node" >"/var/lib/sim/$node/etc/hostname"
  ln -s /etc/pve "/var/lib/sim/$node/etc/pve"
  ln -s "/etc/pve/sim/$node" "/var/lib/sim/$node/run"
done
mkdir -p "/etc/pve/sim/$own/sim/units" "/etc/pve/sim/$own/volumes"
for file in host on commands-succeed; do echo "$own" >"/etc/pve/sim/$own/sim/$file"; done
for path in bin/pvesh sbin/pct sbin/qm bin/pvesm bin/pvesr bin/vzdump bin/ha-manager.sh; do
  printf '#!/bin/sh\nQUORATE_ROOT=/var/lib/sim/%s exec /var/lib/sim/.lab/bin/%s "$@"\n' "$own" "${path#*/}" >"/usr/${path%.sh}"
  chmod 755 "/usr/${path%.sh}"
done
