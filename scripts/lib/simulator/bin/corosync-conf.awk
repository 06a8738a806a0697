# Parses and writes corosync.conf as PVE::Corosync does (pve-cluster 9.1.6). The output is sorted and has no comments.
#   show=1                     prints "node NAME NODEID VOTES LINK=ADDRESS…" for each node, and "fault WHAT" for each error
#   node="NAME NODEID VOTES LINK=ADDRESS…"   adds this node, or replaces the node with that name
#   gone=NAME                  removes a node
# The output has an incremented config_version.

{ sub(/#.*/, ""); text = text " " $0 }

END {
  count = split(text, word, /[ \t\r]+/)
  top = ++sections
  at = 1
  read_section(top)
  totem = kid[top, "totem"]
  list = kid[top, "nodelist"]
  if (show) { show_all(); exit }
  if (!((totem, "config_version") in value)) { print "invalid corosync config: unable to read config version" >"/dev/stderr"; exit 1 }
  value[totem, "config_version"]++
  if (gone != "") drop(gone)
  if (node != "") put(node)
  print_section(top, "")
}

function read_section(section,   name, inside) {
  while (at <= count) {
    name = word[at++]
    if (name == "") continue
    if (name == "}") return
    if (word[at] == "{") {
      at++
      inside = ++sections
      if (name == "node" || name == "interface") {
        number[section, name]++
        each[section, name, number[section, name]] = inside
      } else kid[section, name] = inside
      remember(section, name)
      read_section(inside)
      continue
    }
    sub(/:$/, "", name)
    remember(section, name)
    value[section, name] = word[at++]
  }
}

function remember(section, name) {
  if ((section, name) in known) return
  known[section, name] = 1
  names[section] = names[section] " " name
}

# Returns the sort key of a node or an interface.
function key_of(section, name) {
  if (name == "node") return (section, "name") in value ? value[section, "name"] : value[section, "ring0_addr"]
  return (section, "linknumber") in value ? value[section, "linknumber"] : value[section, "ringnumber"]
}

function drop(name,   i, left) {
  for (i = 1; i <= number[list, "node"]; i++)
    if (key_of(each[list, "node", i], "node") != name) each[list, "node", ++left] = each[list, "node", i]
  number[list, "node"] = left + 0
}

function put(line,   part, parts, i, section, pair) {
  parts = split(line, part, " ")
  drop(part[1])
  section = ++sections
  remember(list, "node")
  each[list, "node", ++number[list, "node"]] = section
  set(section, "name", part[1])
  set(section, "nodeid", part[2])
  if (part[3] > 0) set(section, "quorum_votes", part[3])
  for (i = 4; i <= parts; i++) {
    split(part[i], pair, "=")
    set(section, "ring" pair[1] "_addr", pair[2])
  }
}

function set(section, name, what) {
  remember(section, name)
  value[section, name] = what
}

function print_section(section, indent,   part, parts, i, j, order) {
  parts = split(names[section], part, " ")
  sort(part, parts)
  for (i = 1; i <= parts; i++) {
    if ((section, part[i]) in value) print indent part[i] ": " value[section, part[i]]
    else if ((section, part[i]) in kid) print_one(kid[section, part[i]], part[i], indent)
    else {
      split(sorted(section, part[i]), order, " ")
      for (j = 1; j <= number[section, part[i]]; j++) print_one(order[j], part[i], indent)
    }
  }
}

function print_one(section, name, indent) {
  print indent name " {"
  print_section(section, indent "  ")
  print indent "}"
  if (indent == "") print ""
}

# Returns the sections of one kind, sorted by key and separated by spaces.
function sorted(section, name,   i, key, keys, of, all) {
  for (i = 1; i <= number[section, name]; i++) {
    key[i] = key_of(each[section, name, i], name) ""
    of[key[i]] = each[section, name, i]
  }
  keys = number[section, name]
  sort(key, keys)
  for (i = 1; i <= keys; i++) all = all " " of[key[i]]
  return all
}

function sort(list_, size,   i, j, one) {
  for (i = 2; i <= size; i++) {
    one = list_[i] ""
    for (j = i - 1; j > 0 && list_[j] "" > one; j--) list_[j + 1] = list_[j]
    list_[j + 1] = one
  }
}

function show_all(   i, link, each_node, line, has, wants) {
  for (i = 1; i <= number[totem, "interface"]; i++) wants[key_of(each[totem, "interface", i], "interface")] = 1
  for (i = 1; i <= number[list, "node"]; i++) {
    each_node = each[list, "node", i]
    line = "node " key_of(each_node, "node") " " value[each_node, "nodeid"] " " value[each_node, "quorum_votes"] + 0
    for (link = 0; link <= 7; link++) {
      has = (each_node, "ring" link "_addr") in value
      if (has) line = line " " link "=" value[each_node, "ring" link "_addr"]
      if (!number[totem, "interface"] || has == (link in wants)) continue
      if (has) print "fault node '" key_of(each_node, "node") "' has 'ring" link "_addr', but there is no interface number " link " configured"
      else print "fault node '" key_of(each_node, "node") "' is missing address for interface number " link
    }
    print line
  }
}
