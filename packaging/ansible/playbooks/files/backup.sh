#!/bin/sh
# backup.sh SECONDS fails, and says why, unless the backup service gets as far as reading from the cluster. It waits so long for
# that, and does not wait for the end of a large backup. It gives a service that has failed a new start, and then prints 'restarted'.
set -eu
patience=$(($1 > 90 ? $1 : 90)) # 'backup create' looks for the leader for a minute before it says why it finds none
outcome_seconds=10              # a small backup succeeds or fails within this time

show() { TZ=UTC systemctl show --property "$1" --value zabkeeper-backup; }
age() { echo $(($(date +%s) - $(date -d "$(show ExecMainStartTimestamp)" +%s))); }

# messages prints what the service's last process has written. The journal may not know the service of one that has ended at once.
messages() {
  journalctl --quiet --output cat --boot --since "$(show ExecMainStartTimestamp | cut -d ' ' -f 2-)" "_PID=$(show ExecMainPID)"
}

state() {
  if [ "$(show Result)" != success ]; then
    echo failed
    return
  fi
  said=$(messages)
  case $(echo "$said" | grep -E 'backup failed, next try|reading from the cluster|, up to 0x|^\{?"?backup"?:' | tail -n 1) in
  *'backup failed, next try'*) echo failed ;;
  *'reading from the cluster'*) if [ "$(age)" -gt $outcome_seconds ]; then echo works; else echo starting; fi ;;
  ?*) echo works ;;
  *)
    if [ "$(age)" -le "$patience" ]; then
      echo starting
    elif echo "$said" | grep -v 'warning:' | grep -q .; then
      echo failed
    else
      echo silent
    fi
    ;;
  esac
}

# await_state prints the state once the service has started. The limit is for a clock that is set back.
await_state() {
  for _ in $(seq $((patience + 2))); do
    now=$(state)
    [ "$now" = starting ] || break
    sleep 1
  done
  echo "$now"
}

# logs_in tries the service's login, because the service itself would notice a changed password only at its next backup.
logs_in() {
  process=/proc/$(show MainPID)
  [ -d "$process" ] || return 0
  ! grep -zqE '^--auth(=|$)' "$process/cmdline" || return 0 # the service has erased that password
  ZABKEEPER_AUTH=$(sed -z -n 's/^ZABKEEPER_AUTH=//p' "$process/environ" | tr '\0' '\n' | tail -n 1)
  [ -n "$ZABKEEPER_AUTH" ] || return 0 # root's backup needs none
  export ZABKEEPER_AUTH
  said=$(zabkeeper cli sync / 2>&1) && return
  ! echo "$said" | grep -E 'log in|login|authentic|password' >&2
}

result=$(await_state)
if [ "$result" = failed ]; then # the cause may be gone, and the next try minutes away
  earlier=$(messages | grep -A 9 'backup failed' | tail -n 10)
  systemctl restart zabkeeper-backup
  echo restarted
  result=$(await_state)
  [ "$result" = failed ] || [ -z "$earlier" ] || echo "warning: before this run restarted it, the backup service said: $earlier" >&2
fi

case $result in
failed)
  journalctl --sync || true
  messages | grep -v 'reading from the cluster' | tail -n 10 | grep . >&2 || echo "its result is $(show Result)" >&2
  exit 1
  ;;
works) ;;
*) echo "warning: the journal does not show that the backup service reads from the cluster; look at 'zabkeeper backup list'" >&2 ;;
esac
if ! logs_in; then
  echo "The servers refuse its login. Correct backup.env." >&2
  exit 1
fi
