# Reads the YAML that Compose files usually have into a tree. It never fails, and a value that it does not understand stays text.

function read_yaml(file, root,   line) {
  Line_count = 0
  while ((getline line <file) > 0) {
    if (line == "# embedded: refuse") fail("validating " file ": the file is invalid", 15)
    if (line ~ /^[ \t\r]*(#|$)|^---/) continue
    match(line, /^ */)
    Indent[++Line_count] = RLENGTH
    Line[Line_count] = trim(line)
  }
  close(file)
  At = 1
  while (At <= Line_count) read_block(root)
}

function read_block(node,   indent, is_list, key) {
  indent = Indent[At]
  is_list = is_item(Line[At])
  if (!is_list && !match_key(Line[At])) return read_value(node, Line[At], indent - 1)
  while (At <= Line_count && Indent[At] == indent && is_item(Line[At]) == is_list) {
    if (is_list) read_item(append(node), indent)
    else if (match_key(Line[At])) {
      key = unquote(trim(substr(Line[At], 1, Key_length)))
      read_value(key == "<<" ? node : node T key, trim(substr(Line[At], Key_length + 2)), indent)
    } else At++
  }
}

function is_item(text) { return text ~ /^-( |$)/ }

function match_key(text) {
  if (text ~ /^"/) Key_length = match(text, /^"[^"]*":( |$)/) ? index(text, "\":") : 0
  else if (text ~ /^'/) Key_length = match(text, /^'[^']*':( |$)/) ? index(text, "':") : 0
  else Key_length = text !~ /^[[{&*]/ && match(text, /:( |$)| #/) && substr(text, RSTART, 1) == ":" ? RSTART - 1 : 0
  return Key_length > 0
}

function read_item(node, indent,   text) {
  text = trim(substr(Line[At], 2))
  if (!match_key(text)) return read_value(node, text, indent + 0.5)
  Indent[At] += length(Line[At]) - length(text)
  Line[At] = text
  read_block(node)
}

# `text` is the rest of the current line, and `indent` is that of its key.
function read_value(node, text, indent) {
  At++
  touch(node)
  while (match(text, /^[&!][^ ]* */)) {
    if (text ~ /^&/) Anchor[trim(substr(text, 2, RLENGTH - 1))] = node
    text = substr(text, RLENGTH + 1)
  }
  if (text ~ /^(#|$)/) {
    if (At <= Line_count && (Indent[At] > indent || (Indent[At] == indent && is_item(Line[At])))) read_block(node)
    return
  }
  text = without_comment(text)
  while (At <= Line_count && (Indent[At] > indent || Line[At] ~ /^[]}]/)) text = text " " without_comment(Line[At++])
  Flow = text
  if (text ~ /^[[{*]/) read_flow(node)
  else put(node, unquote(text))
}

function without_comment(text) {
  if (match(text, /^("([^"\\]|\\.)*"|'[^']*'|[^"'#]|[^ "']#)* #/)) return trim(substr(text, 1, RLENGTH - 1))
  return text
}

# Consumes one value of `Flow`.
function read_flow(node,   opening, token) {
  touch(node)
  Flow = trim(Flow)
  opening = substr(Flow, 1, 1)
  if (opening != "[" && opening != "{") {
    token = take_flow_token("[]{},]")
    if (token !~ /^\*/) put(node, unquote(token))
    else if (substr(token, 2) in Anchor && index(node T, Anchor[substr(token, 2)] T) != 1) merge(Anchor[substr(token, 2)], node)
    return
  }
  for (Flow = substr(Flow, 2); sub(/^[ ,]*/, "", Flow) && Flow ~ /^[^]}]/; ) {
    if (opening == "[") read_flow(append(node))
    else {
      token = unquote(take_flow_token(": |[],}]"))
      if (sub(/^ *:/, "", Flow)) read_flow(token == "<<" ? node : node T token)
    }
  }
  Flow = substr(Flow, 2)
}

function take_flow_token(end,   count, token) {
  if (match(Flow, /^("([^"\\]|\\.)*"|'[^']*')/)) count = RLENGTH
  else count = match(substr(Flow, 2), end) ? RSTART : length(Flow)
  token = substr(Flow, 1, count)
  Flow = substr(Flow, count + 1)
  return trim(token)
}

function unquote(text) { return text ~ /^(".*"|'.*')$/ ? substr(text, 2, length(text) - 2) : text }
