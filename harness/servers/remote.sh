# The shell that acts for upheld on another host. It is sent to the standard input of `sh`, so nothing is installed.
#
# Each later line of input is a command, and its output ends with "$token STATUS". An empty line is a heartbeat.
# When the input ends, or stays silent for $lease seconds, the shell undoes whatever upheld has done on this host.
#
# remote.py sets these variables first:
#   token    a unique name, also used for the nftables table
#   lease    seconds
#   grace    tenths of a second from SIGTERM to SIGKILL
#   finder   for an attached server, the command that prints its process IDs
PATH="$PATH:/usr/sbin:/sbin"
NL='
'
server= paused= stopping= is_down= restart= folder= follower= watcher=
exec 3>&2

# Prints the IDs of the server's live processes and their descendants.
pids() {
    if [ -n "$finder" ]; then
        roots=$(eval "$finder") session=
    else
        roots=$(grep -ls "UPHELD_NODE=$token" /proc/[0-9]*/environ | cut -d/ -f3) session=$server
    fi
    cat /proc/[0-9]*/stat 2>/dev/null | awk -v roots="$(echo $roots $stopping)" -v session="$session" -v self=$$ '
        {
            pid = $1; sub(/^.*\) /, "")
            if ($1 != "Z" && pid != self) { parent[pid] = $2; if (session != "" && $4 == session) own[pid] = 1 }
        }
        END {
            count = split(roots, listed, " ")
            for (i = 1; i <= count; i++) if (listed[i] in parent) own[listed[i]] = 1
            do {
                added = 0
                for (pid in parent) if (!(pid in own) && (parent[pid] in own)) { own[pid] = 1; added = 1 }
            } while (added)
            for (pid in own) print pid
        }'
}

# Starts the server. An attached one is not tied to this shell's output, so that it can outlive the shell.
start() {
    if [ -n "$finder" ]; then
        [ -n "$(pids)" ] || { setsid sh -c "$restart" >/dev/null 2>&1 3>&- & server=$!; }
        is_down=
    else
        (cd "$folder" && UPHELD_NODE=$token exec setsid "$@") >&3 2>&3 3>&- &
        server=$!
    fi
}

# Kills the server once its processes have more than $1 KiB of anonymous resident memory. It runs in the background
# until SIGTERM, and then succeeds only if it has killed the server.
watch_memory() {
    while sleep 0.5 && kill -0 $$; do
        own=$(pids)
        used=$(for pid in $own; do cat "/proc/$pid/status"; done | awk '/^RssAnon:/ { sum += $2 } END { printf "%d", sum }')
        if [ "${used:-0}" -gt "$1" ]; then
            trap 'exit 0' TERM
            kill -KILL $own
        fi
    done
    return 1
}

# Prints nothing while the server or its start command runs, and otherwise its exit status.
status() {
    [ -z "$(pids)" ] || return 0
    [ -n "$server" ] || { echo 0; return; }
    grep -qs '^State:[[:space:]]*[^Z[:space:]]' "/proc/$server/status" && return
    wait "$server"
    echo $?
}

# Prints a line for each process that is now stopped.
pause() {
    for _ in 1 2; do
        paused="$paused $(pids)"
        kill -STOP $paused 2>/dev/null
    done
    sleep 0.05
    for pid in $paused; do grep -s '^State:[[:space:]]*[Tt]' "/proc/$pid/status"; done
    return 0
}

resume() {
    kill -CONT $paused 2>/dev/null
    paused=
}

# Sends the signal $1. The processes are remembered, since a server may remove its PID file before it exits.
end() {
    is_down=yes stopping=$(pids)
    kill "-$1" $stopping 2>/dev/null
    resume
}

# Waits for the processes to exit, and kills them after the grace period. Fails if some outlast even that.
# Prints "memory" if they were killed at their memory limit.
await() {
    tries=0
    while left=$(pids) && [ -n "$left" ]; do
        [ $tries -lt $((grace + 200)) ] || { echo "the processes" $left "did not exit even after SIGKILL"; return 1; }
        [ $tries -lt "$grace" ] || kill -KILL $left 2>/dev/null
        sleep 0.1
        tries=$((tries + 1))
    done
    [ -z "$watcher" ] || { kill "$watcher" && wait "$watcher" && echo memory; } 2>/dev/null
    stopping= watcher=
}

clean_up() {
    trap : INT TERM
    exec >/dev/null 2>&1
    nft delete table inet "$token"
    resume
    [ -z "$follower" ] || kill "$follower"
    if [ -z "$finder" ]; then
        end TERM
        await
        [ -z "$folder" ] || rm -rf "$folder"
    elif [ -n "$is_down" ]; then
        [ -z "$stopping" ] || await
        start </dev/null
    fi
}

trap : HUP PIPE
trap exit INT TERM
trap clean_up EXIT
echo "$NL$token 0"
while line=$(timeout "$lease" sh -c 'IFS= read -r line && printf %s "$line"'); do
    if [ -n "$line" ]; then
        eval "$line" </dev/null 2>&1
        echo "$NL$token $?"
    fi
done
exit
