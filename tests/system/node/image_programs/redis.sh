printf '# A comment\nmaxmemory 2mb\nmaxmemory-policy allkeys-lru\nbind 127.0.0.1\n' >redis.conf
start() {
  redis-server redis.conf --port "$PORT1" "$@" >output &
  await 'cli ping | grep -E "PONG|NOAUTH"'
}
cli() { redis-cli -p "$PORT1" "$@"; }
# Each argument is a command.
session() { printf '%s\n' "$@" | cli --no-raw; }
ask <<'END'
cli ping
echo 'maxmemory lots' >bad.conf; redis-server bad.conf
start
session ping 'echo "a b\n"' 'get a' 'set a 1' 'GET a' get 'set a 2 nx' 'set b 2 xx' 'set a 1 oops'
session 'incr a' 'decrby a 5' 'append a x' 'incr a' 'strlen a' 'set n 9223372036854775807' 'incr n'
session 'mset b 1 c 2' 'mset b' 'mget b none c' 'exists a none' 'del b c none' dbsize 'keys n*' 'keys x?'
session 'ttl a' 'ttl none' 'setex t 1000 v' 'persist t' 'persist t' 'expire t -1' 'get t'
session 'rpush l b c' 'lpush l a z' 'lrange l 1 -1' 'lpop l' 'rpop l' 'llen l' 'get l' 'type l' 'lpop none' 'type none'
session 'hset h a 1 b 2' 'hset h a 3 c 4' 'hget h a' 'hdel h b x' 'hgetall h' 'hset h a'
session 'config get maxmemory' 'config get maxmemory-policy' 'config set maxmemory 100m' 'config get maxmemory' 'config get dir'
session 'config set maxmemory x' 'auth a'
cli lrange l 0 -1; cli get none; cli get l; cli dbsize
raw 'PING\r\nget a\r\nQUIT\r\n'
kill $!; wait $!
start --requirepass secret; cli get a
cli -a wrong ping
session 'auth secret' 'get a' 'lrange l 0 9' 'hgetall h' flushall save 'set lost 1'
REDISCLI_AUTH=secret cli shutdown nosave; wait $!
start --appendonly yes; session 'get lost' 'set kept 1'
{ kill -9 $!; wait $!; } 2>/dev/null; start --appendonly yes; cli get kept
END
