# Read-only checks that run before Proxmox VE's cluster-wide files are written.

# $1 … the nodes of the cluster. Input: file NAME BEFORE AFTER, with the texts in base64. Reports the warnings that Proxmox VE's parsers give for AFTER but not
# for BEFORE. The texts go through standard input, because domains.cfg may hold a secret.
verb_parse() {
  [ -f "$R/usr/share/perl5/PVE/Storage.pm" ] || return 0
  ensure_temp_dir
  # shellcheck disable=SC2016 # Perl's own variables
  timeout -k 2 $((120 * timeout_factor)) perl -e '
    use strict;
    use MIME::Base64;
    my @nodes = @ARGV;
    my %readers = (
      "datacenter.cfg" => ["PVE::DataCenterConfig", sub { PVE::DataCenterConfig::parse_datacenter_config(@_) }],
      "domains.cfg" => ["PVE::AccessControl", sub { PVE::Auth::Plugin->parse_config(@_) }],
      "ha/groups.cfg" => ["PVE::HA::Env::PVE2", sub { PVE::HA::Groups->parse_config(@_) }],
      "ha/resources.cfg" => ["PVE::HA::Env::PVE2", sub { PVE::HA::Resources->parse_config(@_) }],
      "ha/rules.cfg" => ["PVE::HA::Env::PVE2", sub {
        die "this version has no HA rules\n" if !PVE::HA::Rules->can("check_feasibility");
        my $rules = PVE::HA::Rules->parse_config(@_);
        PVE::HA::Rules->set_rule_defaults($_) for values $rules->{ids}->%*;
        my $errors = PVE::HA::Rules->check_feasibility($rules, \@nodes);
        for my $rule (sort keys %$errors) {
          warn "rule \"$rule\": $_\n" for sort map { @$_ } values $errors->{$rule}->%*;
        } }],
      "jobs.cfg" => ["PVE::Jobs", sub { PVE::Job::Registry->parse_config(@_) }],
      "storage.cfg" => ["PVE::Storage", sub { PVE::Storage::Plugin->parse_config(@_) }],
      "user.cfg" => ["PVE::AccessControl", sub { PVE::AccessControl::parse_user_config(@_) }],
    );
    while (my $line = <STDIN>) {
      chomp $line;
      my (undef, $name, @texts) = split /\t/, $line;
      my ($module, $read) = $readers{$name}->@*;
      require(($module =~ s{::}{/}gr) . ".pm");
      my ($before, $after) = map {
        my @said;
        local $SIG{__WARN__} = sub { push @said, $_[0] };
        push @said, $@ if !eval { $read->($name, decode_base64($_)); 1 };
        [map { s/^file \S+ line \d+ (?:- )?//r } @said];
      } @texts;
      my %known = map { $_ => 1 } @$before;
      print "complaint\t$name\t", encode_base64($_, ""), "\n" for grep { !$known{$_}++ } @$after;
    }' -- "$@" 2>"$T/err" || refuse state "the Proxmox VE configuration parsers failed: $(print_excerpt "$T/err")"
  record parsed
}
