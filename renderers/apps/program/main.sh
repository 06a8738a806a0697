case $#:${1-} in
1:boot | 1:prune | 2:up | 3:down | 2:release | 3:pause | 2:resume | 2:health | *:healthy | 2:settled | 3:settled | 2:logs | 2:copies | 3:restore | 3:delete)
  verb=$1
  shift
  "verb_$verb" "$@"
  ;;
*) fail 'usage: quorate-app up NAME | health NAME | logs NAME | copies NAME | restore NAME ID | delete NAME ID' ;;
esac
