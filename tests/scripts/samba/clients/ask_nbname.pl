# Asks a name server with Net::NBName: status SERVER | query SERVER NAME SUFFIX.
use strict;
use warnings;
use Net::NBName;

my ($what, $server, $name, $suffix) = @ARGV;
my $asker = Net::NBName->new;
# It sends once; the usual quarter of a second is short for a machine that does other things.
if ($what eq 'status') {
    my $status = $asker->node_status($server, 5) or die "no answer\n";
    printf "%s<%02X>\n", $_->name, $_->suffix for $status->names;
    print 'adapter ', $status->mac_address, "\n";
} else {
    my $answer = $asker->name_query($server, $name, hex $suffix, 0x0100, 5);
    print $answer ? join(' ', map { $_->address } $answer->addresses) : 'none', "\n";
    print "a server\n" if $answer && $answer->RA;
}
