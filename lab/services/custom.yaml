# yaml-language-server: $schema=../../lab.schema.json#/$defs/custom
# Your own files. Their content is in lab/files/<host or group>/<path on the host>.

# This is the item that "quorate init" writes for rented servers.
masquerade:
  title: Guests reach the internet through the node that is the router
  hosts: [nodes]
  layer: router
  files: [/etc/nftables.conf]
  packages: { nftables: /usr/sbin/nft }
  check:
    - title: nftables accepts the ruleset
      run: [nft, -c, -f, /etc/nftables.conf]
  onChange:
    - { unit: nftables.service, do: enable }
    - { unit: nftables.service, do: start }
    - { unit: nftables.service, do: reload }
  probe:
    - title: the guests' network is masqueraded
      run: [nft, list, table, ip, quorate_router]
      stdout: masquerade

zerotier-source:
  title: ZeroTier's apt source
  hosts: [nodes]
  layer: monitoring
  files: [/etc/apt/sources.list.d/zerotier.sources, /etc/apt/keyrings/zerotier.asc]

desktop:
  title: Xfce with a login screen
  hosts: [desktops]
  layer: monitoring
  packages:
    - lightdm
    - lightdm-gtk-greeter
    - xserver-xorg
    - xfce4
    - xfce4-terminal
    - dbus-user-session
    - pulseaudio
    - spice-vdagent
    - firefox-esr
  # A restart would end the user's session.
  onChange:
    - { unit: lightdm.service, do: enable }
    - { unit: lightdm.service, do: start }
  maxSeconds: 60
  probe:
    - { title: the login screen is running, run: [systemctl, is-active, lightdm.service] }

login:
  title: LDAP accounts on the desktops
  hosts: [desktops]
  packages: [nslcd, libnss-ldapd, libpam-ldapd]
  files:
    - { path: /etc/nslcd.conf, owner: 'root:nslcd', mode: '0640', secrets: [password] }
    - /etc/ldap/servers.crt
    - /etc/nsswitch.conf
  onChange:
    # Creates the home folder at the first login.
    - { run: [env, DEBIAN_FRONTEND=noninteractive, pam-auth-update, --enable, mkhomedir] }
    - { unit: nslcd.service, do: enable }
    - { unit: nslcd.service, do: restart }
  onRemove:
    - { unit: nslcd.service, do: stop }
    - { unit: nslcd.service, do: disable }
  maxSeconds: 60
  probe:
    - { title: the LDAP client is running, run: [systemctl, is-active, nslcd.service] }
