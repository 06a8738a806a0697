# Nested data. A node is named by its keys, joined with tabs. The keys of a list are 1, 2, …

BEGIN { T = "\t" }

function has(node) { return node in Exists }
function get(node) { return node in Value ? Value[node] : "" }
function size(node) { return node in Size ? Size[node] : 0 }
function child(node, position) { return node T Key[node, position] }
function is_map(node) { return size(node) > 0 && !has(node T 1) }

function put(node, value) {
  touch(node)
  Value[node] = value
}

function touch(node,   parent) {
  if (has(node)) return
  Exists[node]
  if (!match(node, /\t[^\t]*$/)) return
  parent = substr(node, 1, RSTART - 1)
  Key[parent, ++Size[parent]] = substr(node, RSTART + 1)
  touch(parent)
}

function append(node,   item) {
  item = node T (size(node) + 1)
  touch(item)
  return item
}

function drop(node,   parent, i, kept) {
  if (!has(node)) return
  while (size(node) > 0) drop(child(node, size(node)))
  delete Exists[node]
  delete Value[node]
  if (!match(node, /\t[^\t]*$/)) return
  parent = substr(node, 1, RSTART - 1)
  for (i = 1; i <= size(parent); i++) if (child(parent, i) != node) Key[parent, ++kept] = Key[parent, i]
  Size[parent] = kept + 0
}

# Maps are merged, and lists are concatenated.
function merge(from, to,   i, count) {
  touch(to)
  if (from in Value) Value[to] = Value[from]
  count = size(from)
  for (i = 1; i <= count; i++) merge(child(from, i), is_map(from) ? to T Key[from, i] : append(to))
}

function to_json(node,   i, text) {
  if (size(node) == 0) return leaf_to_json(node)
  for (i = 1; i <= size(node); i++) text = text (i > 1 ? "," : "") (is_map(node) ? quote_json(Key[node, i]) ":" : "") to_json(child(node, i))
  return is_map(node) ? "{" text "}" : "[" text "]"
}

# Values have no types here, so the key decides.
function leaf_to_json(node) {
  if (node ~ /\t(RW|Running|ExitCode|RestartCount)$/) return get(node)
  if (node ~ /\t(Mounts|RepoTags)$/) return "[]"
  return node ~ /\t(PortBindings|Labels|Networks)$/ ? "{}" : quote_json(get(node))
}

function quote_json(text) {
  gsub(/["\\]/, "\\\\&", text)
  return "\"" text "\""
}

function trim(text) {
  gsub(/^[ \t]+|[ \t\r]+$/, "", text)
  return text
}
