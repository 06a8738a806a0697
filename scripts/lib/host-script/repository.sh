# Proxmox's package repositories on a node: the lab chooses between the enterprise and the no-subscription ones, for Proxmox VE and for Ceph.
#
# An entry of the other kind or of another Debian release is switched off and stays in its file, because its package would restore a file that is gone. The Ceph release is part of an
# entry's path, and is kept. Test repositories and all other sources are left alone. Nothing is changed while an entry of a later Debian release is
# on, because the node is then in the middle of a major upgrade.

# $1 enterprise or no-subscription. Writes the desired sources to $T/apt, and sets repository_files to those that differ, in the order for writing. Files that
# enable an entry come first.
plan_repository() {
  case $1 in enterprise | no-subscription) ;; *) refuse input 'the repository must be enterprise or no-subscription' ;; esac
  ensure_temp_dir
  # shellcheck disable=SC2016 # Perl's own variables
  repository_files=$(perl -e '
    use strict;
    my ($root, $out, $wanted) = @ARGV;
    my %servers = ("enterprise" => "https://enterprise.proxmox.com", "no-subscription" => "http://download.proxmox.com");
    my $own = "sources.list.d/quorate-proxmox.sources";
    sub slurp { open(my $in, "<", $_[0]) or return ""; local $/; return scalar(<$in>) // "" }
    opendir(my $folder, "$root/etc/apt/sources.list.d");
    my @names = ("sources.list", map { "sources.list.d/$_" } sort grep { /\.(list|sources)$/ } readdir $folder);
    my (%pieces, %old, @entries);
    for my $name (@names) {
      $old{$name} = slurp("$root/etc/apt/$name");
      my $is_line = $name =~ /\.list$/;
      $pieces{$name} = [split($is_line ? qr/^/m : qr/(\n[ \t\r]*\n)/, $old{$name})];
      for my $text ($pieces{$name}->@*) {
        my ($off, $uri, $suite, $components) = $is_line
          ? $text =~ /^\s*(#*)\s*deb\s+(?:\[[^]]*\]\s*)?(\S+)\s+(\S+)\s+([^#\n]*)/
          : (scalar($text =~ /^Enabled:\s*(no|false|off|disable|0)\b/mi), map { ($text =~ /^$_:[ \t]*(.*\S)/mi)[0] // "" } qw(URIs Suites Components));
        my ($product) = ($uri // "") =~ m{/(pve|ceph-[a-z]+)/?(?:\s|$)} or next;
        my @kinds = $components =~ /(?:^|\s)(?:pve-)?(enterprise|no-subscription)(?=\s|$)/g or next;
        push @entries, { name => $name, text => \$text, is_line => $is_line, is_on => !$off, product => $product, suite => $suite, is_wanted => scalar(grep { $_ eq $wanted } @kinds) };
      }
    }
    sub set_enabled {
      my ($entry, $is_on) = @_;
      my $text = $entry->{text};
      if ($entry->{is_line}) { $$text =~ s/^\s*#*\s*/$is_on ? "" : "# "/e; return }
      my $line = "Enabled: " . ($is_on ? "yes" : "no");
      $$text =~ s/^Enabled:.*/$line/mi or $$text =~ s/^(?=[A-Za-z-]+:)/$line\n/m;
    }
    my ($release) = slurp("$root/etc/os-release") =~ /^VERSION_CODENAME=(\w+)/m;
    my %number = (bullseye => 11, bookworm => 12, trixie => 13, forky => 14);
    my $is_upgrading = $number{$release // ""} && grep { $_->{is_on} && ($number{$_->{suite}} // 0) > $number{$release} } @entries;
    if ($is_upgrading) { mkdir "$out.newer"; @entries = () }
    # An entry of another release would bring no updates. A Ceph release exists only for some Debian releases, so such an entry is not replaced.
    $_->{is_stale} = $release && $_->{suite} !~ /(?:^|\s)\Q$release\E(?:\s|$)/ for @entries;
    set_enabled($_, 0), $_->{is_on} = 0 for grep { $_->{is_on} && $_->{is_stale} } @entries;
    my %suites = (($release ? (pve => $release) : ()), map { $_->{product} => $release // $_->{suite} } grep { $_->{is_on} } @entries);
    $suites{pve} or die "the Debian release of this node is not known\n";
    my $keyring = "/usr/share/keyrings/proxmox-archive-keyring.gpg";
    my %is_first;
    for my $product ($is_upgrading ? () : sort keys %suites) {
      my @same = grep { $_->{product} eq $product } @entries;
      set_enabled($_, 0) for grep { $_->{is_on} && !$_->{is_wanted} } @same;
      next if grep { $_->{is_on} && $_->{is_wanted} } @same;
      my ($disabled) = grep { $_->{is_wanted} && $_->{suite} eq $suites{$product} } @same;
      $is_first{$disabled ? $disabled->{name} : $own} = 1;
      if ($disabled) { set_enabled($disabled, 1); next }
      push $pieces{$own}->@*, ($pieces{$own} && $pieces{$own}->@* ? "\n\n" : "# Written by quorate for \"repository\" in services/proxmox.yaml.\n")
        . "Types: deb\nURIs: $servers{$wanted}/debian/$product\nSuites: $suites{$product}\nComponents: " . ($product eq "pve" ? "pve-" : "") . "$wanted\n"
        . (-e "$root$keyring" ? "Signed-By: $keyring\n" : "");
    }
    mkdir $_ for $out, "$out/sources.list.d";
    for my $name (sort { ($is_first{$b} // 0) <=> ($is_first{$a} // 0) or $a cmp $b } keys %pieces) {
      my $text = join "", $pieces{$name}->@*;
      my $file;
      open($file, ">", "$out/$name") and print $file $text and close $file or die "$out/$name: $!\n";
      print "$name\n" if $text ne ($old{$name} // "");
    }' "$R" "$T/apt" "$1" 2>"$T/err" </dev/null) || refuse state "the package sources cannot be read: $(print_excerpt "$T/err")"
}

# $1 as above: one record for each file that would change.
show_repository() {
  plan_repository "$1"
  [ ! -d "$T/apt.newer" ] || record newer-repository
  IFS=$NL
  for repository_file in $repository_files; do record other-repository "/etc/apt/$repository_file"; done
  unset IFS
}

# $1 as above. The old files are saved in $S/adopted.
verb_repository() {
  check_fence
  plan_repository "$1"
  # One malformed entry would make apt read no source at all.
  apt-get -q --print-uris -o "Dir::Etc::sourcelist=$T/apt/sources.list" -o "Dir::Etc::sourceparts=$T/apt/sources.list.d" update >/dev/null 2>"$T/err" </dev/null ||
    refuse state "apt does not accept the package sources: $(print_excerpt "$T/err")"
  read_fence
  # shellcheck disable=SC2154 # set by read_fence
  repository_kept=$S/adopted/apt-sources.$fence_number
  IFS=$NL
  for repository_file in $repository_files; do
    replace_source "$R/etc/apt/$repository_file" "$T/apt/$repository_file" 2>"$T/err" || refuse state "cannot write /etc/apt/$repository_file: $(print_excerpt "$T/err")"
  done
  unset IFS
}

# $1 file, $2 its new text.
replace_source() {
  [ ! -f "$1" ] || { mkdir -p "$repository_kept" && cp "$1" "$repository_kept/"; } || return 1
  (umask 022 && mkdir -p "${1%/*}" && cat "$2" >"$1.tmp") || return 1
  [ ! -f "$1" ] || chmod --reference="$1" "$1.tmp" || return 1
  commit_temp_files "$1"
}
