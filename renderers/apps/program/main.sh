case $#:${1-} in
1:boot | 2:up | 3:down | 2:release | 3:pause | 2:resume | 2:health | 2:settled | 2:logs)
  verb=$1
  shift
  "verb_$verb" "$@"
  ;;
*) fail 'usage: quorate-app up NAME | health NAME | logs NAME' ;;
esac
