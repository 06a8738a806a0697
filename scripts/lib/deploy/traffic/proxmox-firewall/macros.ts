/** The protocols and ports of the Proxmox VE firewall macros (pve-firewall(8), "Macro Definitions"). */
import { omitUndefined } from '../../../../../renderers/shared/collections.ts'

export interface FirewallMacroEntry {
  readonly proto: string
  readonly dport?: string
  readonly sport?: string
}

/** TCP-only macros, as name=ports. */
const tcpMacros = `auth=113 bgp=179 ceph=3300,6789,6800:7300 cvs=2401 dcc=6277 distcc=3632 finger=79 ftp=21 git=9418 hkp=11371 http=80 https=443
  icq=5190 imap=143 imaps=993 irc=6667 jetdirect=9100 ldap=389 ldaps=636 mail=25,465,587 msnp=1863 mssql=1433 munin=4949 mysql=3306 nntp=119 nntps=563
  pmg=8006 pop3=110 pop3s=995 postgresql=5432 printer=515 razor=2703 rdate=37 rdp=3389 rndc=953 rsync=873 sane=6566 smbswat=901 smtp=25 smtps=465
  spamd=783 spiceproxy=3128 squid=3128 ssh=22 submission=587 svn=3690 telnet=23 telnets=992 time=37 vnc=5900:5999 vncl=5500 web=80,443 webcache=8080
  webmin=10000 whois=43`

/**
 * All other macros, as name=protocol/destination ports/source ports, with "+" between entries. ICMP is omitted, because
 * no flow uses it.
 */
const otherMacros = `amanda=tcp/10080+udp/10080 bittorrent=tcp/6881:6889+udp/6881 bittorrent32=tcp/6881:6999+udp/6881 citrix=tcp/1494,2598+udp/1604
  daap=tcp/3689+udp/3689 dhcpfwd=udp/67:68/67:68 dhcpv6=udp/546:547/546:547 dns=tcp/53+udp/53 gnunet=tcp/1080,2086+udp/1080,2086 gre=47 icpv2=udp/3130
  ipip=94 ipsec=udp/500/500+50 ipsecah=udp/500/500+51 ipsecnat=udp/500,4500+50 l2tp=udp/1701 mdns=udp/5353 ntp=udp/123 openvpn=udp/1194 ospf=89
  pca=tcp/5631+udp/5632 pptp=tcp/1723+47 rip=udp/520 sixxs=tcp/3874+udp/3740,5072,8374+41 smb=tcp/135,139,445+udp/135,137:139,445+udp/1024:65535/137
  snmp=tcp/161+udp/161:162 syslog=tcp/514+udp/514 tftp=udp/69 trcrt=udp/33434:33524`

const definitions = new Map(
  `${tcpMacros.replaceAll('=', '=tcp/')} ${otherMacros}`
    .split(/\s+/)
    .map((word) => word.split('=') as [string, string]),
)

/** Returns no entries for an unknown macro, because Proxmox VE skips such a rule. */
export function expandFirewallMacro(name: string): readonly FirewallMacroEntry[] {
  return (definitions.get(name.toLowerCase())?.split('+') ?? []).map((entry) => {
    const [proto = '', dport, sport] = entry.split('/')
    return omitUndefined({ proto, dport, sport })
  })
}
