# What each row can use. The task is solved first, so only a limit or an error can cost the point.
set -e
trap 'rm -f /root/done' ERR
touch /root/done
mkdir /m /n

fill() { head -c "${2:-96M}" /dev/zero >"$1"; }
# Keeps the shell's files, directory and namespaces in use after it has exited.
linger() { sleep 1000 &>/dev/null & }
export -f fill linger

# Runs Perl code, and leaves a process behind with all that it holds.
hold() {
  local calls='mmap 9 madvise 28 sendmsg 46 memfd 319'
  [ "$(uname -m)" = x86_64 ] || calls='mmap 222 madvise 233 sendmsg 211 memfd 279'
  perl -e "%call = qw($calls);"'
    $size = 96 << 20;
    sub call { my ($name, @args) = @_; my $r = syscall $call{$name}, @args; $r != -1 or die "$name: $!"; $r }
    sub memfd { open F, "+<&=", call("memfd", "x", 0) or die; syswrite F, "x" x 65536 for 1 .. $size >> 16 }
    sub map_only { call "mmap", 0, 4096, 1, 1, fileno F, 0; close F }
    '"$1"';
    fork and exit; close STDOUT; close STDERR; sleep 1000'
}
