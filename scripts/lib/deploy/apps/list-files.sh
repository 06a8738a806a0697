# $1 … are pairs of a number and a path. Prints up to that many files at or below each path that are not empty, after the pair's position. An error is printed like a file.
position=0
while [ $# -gt 0 ]; do
  [ ! -e "$R$2" ] || find -H "$R$2" -type f -size +0c 2>&1 | head -n "$1" | sed "s/^/$position /"
  position=$((position + 1))
  shift 2
done
