"""Parses and writes corosync.conf as Proxmox VE does (PVE::Corosync, pve-cluster 9.1.6)."""

MANY = {'node': ('name', 'ring0_addr'), 'interface': ('linknumber', 'ringnumber')}
LINKS = range(8)


def parse(text):
    """Returns sections as dictionaries, with nodes and interfaces indexed by their sort key. Comments are dropped, as in Proxmox VE."""
    words = ' '.join(line.split('#')[0] for line in text.splitlines()).split()
    top = {}
    stack = [top]
    at = 0
    while at < len(words):
        word = words[at]
        at += 1
        if word == '}':
            stack.pop()
        elif at < len(words) and words[at] == '{':
            at += 1
            inside = {}
            if word in MANY:
                stack[-1].setdefault(word, []).append(inside)
            else:
                stack[-1][word] = inside
            stack.append(inside)
        else:
            stack[-1][word.rstrip(':')] = words[at] if at < len(words) else ''
            at += 1
    for section, name in ((top.setdefault('nodelist', {}), 'node'), (top.setdefault('totem', {}), 'interface')):
        first, second = MANY[name]
        section[name] = {one.get(first, one.get(second)): one for one in section.get(name, [])}
    return top


def write(conf):
    """Sorts by name at every level."""
    return ''.join(section(conf, ''))


def section(values, indent):
    for name in sorted(values):
        value = values[name]
        if not isinstance(value, dict):
            yield f'{indent}{name}: {value}\n'
            continue
        for inside in [value[key] for key in sorted(value)] if name in MANY else [value]:
            yield f'{indent}{name} {{\n'
            yield from section(inside, indent + '  ')
            yield f'{indent}}}\n' + ('' if indent else '\n')


def links_of(node):
    """Maps link numbers to addresses."""
    return {link: node[f'ring{link}_addr'] for link in LINKS if f'ring{link}_addr' in node}


def faults(conf):
    """Returns the errors that must be fixed before a node can be added."""
    nodes = conf['nodelist']['node']
    if not nodes:
        return ['no nodes found']
    wanted = {int(link) for link in conf['totem']['interface']} or set(links_of(next(iter(nodes.values()))))
    return [f"the links of node '{name}' are not those of the cluster" for name, node in sorted(nodes.items()) if set(links_of(node)) != wanted]


def version(text):
    return int(parse(text)['totem'].get('config_version', 0))
