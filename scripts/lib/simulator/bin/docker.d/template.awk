# Evaluates the Go templates of --format. An operand is "@" and a node, or "=" and a text.

function format(template, node,   start, end, action) {
  Piece_count = 0
  while ((start = index(template, "{{")) > 0 && (end = index(template, "}}")) > start) {
    action = trim(substr(template, start + 2, end - start - 2))
    Text[++Piece_count] = substr(template, 1, start - 1)
    Action[Piece_count] = action
    template = substr(template, end + 2)
  }
  Text[++Piece_count] = template
  Action[Piece_count] = "end"
  Output = ""
  Variable["$"] = "@" node
  run_pieces(1, "@" node, 1)
  return Output
}

# Runs up to the next "else" or "end", and returns its position.
function run_pieces(at, dot, is_shown) {
  for (; at <= Piece_count; at++) {
    if (is_shown) Output = Output Text[at]
    if (Action[at] == "else" || Action[at] == "end") break
    if (Action[at] ~ /^(if|with|range) /) at = run_branches(at, dot, is_shown)
    else if (match(Action[at], /^\$[A-Za-z_]* *:?=/)) { if (is_shown) assign_variable(Action[at], RLENGTH, dot) }
    else if (is_shown) Output = Output to_text(evaluate(Action[at], dot))
  }
  return at
}

function assign_variable(action, end, dot,   name) {
  name = action
  sub(/[ :=].*/, "", name)
  Variable[name] = evaluate(substr(action, end + 1), dot)
}

function run_branches(at, dot, is_shown,   verb, expression, names, name_count, value, node, i, is_taken) {
  verb = expression = Action[at]
  sub(/ .*/, "", verb)
  sub(/^[a-z]+ (.*:=)?/, "", expression)
  if (match(Action[at], /\$.*:=/)) name_count = split(trim(substr(Action[at], RSTART, RLENGTH - 2)), names, /, */)
  value = is_shown ? evaluate(expression, dot) : "="
  is_taken = is_true(value)

  node = substr(value, 2)
  if (verb == "range" && is_taken)
    for (i = 1; i <= size(node); i++) {
      if (name_count == 2) Variable[names[1]] = "=" (is_map(node) ? Key[node, i] : i - 1)
      if (name_count > 0) Variable[names[name_count]] = "@" child(node, i)
      run_pieces(at + 1, "@" child(node, i), 1)
    }
  at = run_pieces(at + 1, verb == "with" ? value : dot, is_taken && verb != "range")
  return Action[at] == "else" ? run_pieces(at + 1, dot, is_shown && !is_taken) : at
}

function evaluate(expression, dot,   words, count, i, value) {
  while (match(expression, /"[^"]*"|\(([^()]|\([^()]*\))*\)|[^ ]+/)) {
    words[++count] = substr(expression, RSTART, RLENGTH)
    expression = substr(expression, RSTART + RLENGTH)
  }
  if (words[1] == ".Label") return dot T "Label" T unquote(words[2])
  if (words[1] !~ /^[a-z]/) return operand(words[1], dot)

  for (i = 2; i <= count; i++) words[i] = operand(words[i], dot)
  value = words[2]
  if (words[1] == "index") for (i = 3; i <= count; i++) value = value T (words[i] ~ /^=[0-9]+$/ ? to_text(words[i]) + 1 : to_text(words[i]))
  else if (words[1] == "or") for (i = 3; i <= count && !is_true(value); i++) value = words[i]
  else if (words[1] == "and") for (i = 3; i <= count && is_true(value); i++) value = words[i]
  else if (words[1] == "not") value = is_true(value) ? "=false" : "=true"
  else if (words[1] ~ /^(eq|ne)$/) value = (to_text(value) == to_text(words[3])) == (words[1] == "eq") ? "=true" : "=false"
  else if (words[1] == "len") value = "=" size(substr(value, 2))
  else if (words[1] == "json") value = "=" (value ~ /^@/ ? to_json(substr(value, 2)) : quote_json(to_text(value)))
  else if (words[1] == "printf") for (i = 3; i <= count; i++) value = fill_verb(value, to_text(words[i]))
  else if (words[1] == "println") {
    value = "="
    for (i = 2; i <= count; i++) value = value (i > 2 ? " " : "") to_text(words[i])
    value = value "\n"
  } else unknown("the template function " words[1])
  return value
}

function fill_verb(text, value) { return match(text, /%[sv]/) ? substr(text, 1, RSTART - 1) value substr(text, RSTART + 2) : text }

function operand(word, dot) {
  if (word ~ /^\(/) return evaluate(substr(word, 2, length(word) - 2), dot)
  if (word ~ /^["0-9]/) {
    gsub(/\\n/, "\n", word)
    gsub(/\\t/, "\t", word)
    return "=" unquote(word)
  }
  if (match(word, /^\$[A-Za-z_]*/)) {
    dot = Variable[substr(word, 1, RLENGTH)]
    word = substr(word, RLENGTH + 1)
  }
  if (word == ".") return dot
  if (word == ".ID" && has(substr(dot, 2) T "Id")) word = ".Id"
  gsub(/\./, T, word)
  return dot word
}

function to_text(value) { return value ~ /^@/ ? get(substr(value, 2)) : substr(value, 2) }
function is_true(value) { return to_text(value) !~ /^(false|0)?$/ || (value ~ /^@/ && size(substr(value, 2)) > 0) }
