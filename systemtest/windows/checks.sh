# Runs one check of the program for Windows. run.sh calls it, in namespaces of its own.
#
#   checks.sh LAB CHECK
set -eu
lab=$1
. systemtest/windows/wine.sh
trap '[ $? = 0 ] || tail -n 6 "$drive"/*.log' EXIT

small_files() { printf '%s\n' 'segment_bytes = 1048576' 'snapshot_bytes = 1048576' >server.toml; }

# write_megabytes COUNT
write_megabytes() {
  local i
  for ((i = 0; i < $1 * 8; i++)); do
    echo "set /large $(head -c 120000 /dev/urandom | base64 -w0)"
  done >large.txt
  zabkeeper cli --strict 127.0.0.1 2181 <large.txt >/dev/null
}

has() { compgen -G "$1" >/dev/null; }

start_member() { start "$1" --id "$1" --nodes nodes3.txt --config server.toml --data "D:\\data\\$1"; }

check_cluster() {
  local n leader=
  small_files
  for n in 1 2 3; do start_member $n; done
  for n in 1 2 3; do eventually mode 218$n; done
  prints 'hello from an input file' zabkeeper cli --strict 127.0.0.1 2181 <input.txt
  zabkeeper create /large
  write_megabytes 3
  eventually has 'data/1/snap/snapshot.*'
  zabkeeper create /before yes

  for n in 1 2 3; do
    if [ "$(mode 218$n)" = leader ]; then leader=$n; fi
  done
  end "$leader" KILL
  eventually zabkeeper set /large after --server 127.0.0.1:218$((leader % 3 + 1))
  start_member "$leader"
  eventually mode "218$leader"

  for n in 1 2 3; do end $n KILL; done
  for n in 1 2 3; do start_member $n; done
  for n in 1 2 3; do
    eventually mode 218$n
    prints yes zabkeeper get /before --server 127.0.0.1:218$n
    prints after zabkeeper get /large --server 127.0.0.1:218$n
  done
}

check_backups() {
  local name
  start first --data 'D:\first'
  eventually mode 2181
  zabkeeper create /kept yes
  # Other backups have the names of the next five minutes.
  seq -f '%g seconds' 0 300 | date -u -f - +taken/%Y-%m-%dT%H-%M-%SZ/snap | xargs mkdir -p
  zabkeeper backup create 'D:\taken' 127.0.0.1:2181

  "$wine" zabkeeper.exe backup create --continuous 'D:\backups' 127.0.0.1:2181 >backup.log 2>&1 &
  pids[backup]=$!
  eventually grep -q nodes backup.log
  name=$(ls backups)
  zabkeeper create /later yes
  eventually has_later "D:\\backups\\$name"
  end backup INT
  prints OK zabkeeper backup verify "D:\\backups\\$name"

  end first INT
  start second --data 'D:\second'
  eventually mode 2181
  zabkeeper backup restore 'D:\backups' 127.0.0.1:2181
  prints yes zabkeeper get /kept
  prints yes zabkeeper get /later

  rm -r "backups/$name/log"
  refuses '' zabkeeper backup verify "D:\\backups\\$name"
}

# has_later BACKUP succeeds once the backup has the znode /later.
has_later() { [ "$(zabkeeper history "$1" --path /later | grep -c /later)" -gt 0 ]; }

check_admin_snapshot() {
  # The digest is that of super:test.
  printf '%s\n' 'super_digest = "super:D/InIHSb7yEEbrWz8b9l71RjZJU="' '[admin]' 'snapshot = true' >server.toml
  start server --config server.toml --data 'D:\data' --admin 127.0.0.1:8080
  eventually mode 2181
  curl --silent --show-error --noproxy '*' -H 'Authorization: digest super:test' -o snapshot 127.0.0.1:8080/commands/snapshot
  prints ZKSN head -c 4 snapshot
}

check_client() {
  start server
  eventually mode 2181
  mkdir -p "$home/.config/zabkeeper"
  printf '%s\n' '[test]' 'servers = "127.0.0.1:2181"' 'auth = "digest:a:b"' >"$home/.config/zabkeeper/clusters.toml"
  prints zookeeper zabkeeper --cluster test ls /
  refuses MSYS_NO_PATHCONV zabkeeper create -p 'C:/Program Files/Git/app'
  refuses MSYS_NO_PATHCONV zabkeeper lock 'C:/Program Files/Git/lock' -- cmd /c exit
  refuses Get-Content zabkeeper cli 'D:\input.txt'
}

check_sample_configuration() {
  mkdir -p zookeeper/conf
  cd zookeeper
  printf '%s\r\n' tickTime=2000 initLimit=10 syncLimit=5 dataDir=/tmp/zookeeper clientPort=2181 >conf/zoo.cfg
  zabkeeper config check --zoocfg 'conf\zoo.cfg'
  start server --zoocfg 'conf\zoo.cfg'
  eventually mode 2181
  has "$drive/tmp/zookeeper/log/log.*"
}

# ZooKeeper runs on Linux here, and leaves its files on the drive.
check_takeover() {
  local value
  printf '%s\n' "dataDir=$drive/tmp/zookeeper" "dataLogDir=$drive/logs" clientPort=2181 admin.enableServer=false >linux.cfg
  java -cp /usr/share/java/zookeeper.jar org.apache.zookeeper.server.ZooKeeperServerMain linux.cfg >zookeeper.log 2>&1 &
  pids[zookeeper]=$!
  eventually mode 2181
  zabkeeper create /kept first
  end zookeeper TERM

  mkdir -p kafka/config
  cd kafka
  printf '%s\n' dataDir=/tmp/zookeeper dataLogDir=/logs clientPort=2181 maxClientCnxns=0 admin.enableServer=false \
    >config/zookeeper.properties
  prints 'may not create symbolic links' zabkeeper config check --zoocfg 'config\zookeeper.properties'
  for value in first second; do
    start server --zoocfg 'config\zookeeper.properties'
    eventually mode 2181
    prints $value zabkeeper get /kept
    zabkeeper set /kept second
    end server KILL
  done
  grep -F 'the log is in D:\\tmp\\zookeeper\\log' "$drive/server.log"
}

# Versions up to 0.11.0 took /tmp/zookeeper for a path below the working directory.
check_data_of_an_earlier_version() {
  mkdir kafka
  cd kafka
  start earlier --data 'D:\kafka\tmp\zookeeper'
  eventually mode 2181
  zabkeeper create /kept yes
  end earlier INT
  printf '%s\n' dataDir=/tmp/zookeeper clientPort=2181 >zoo.cfg
  if zabkeeper config check --zoocfg zoo.cfg >"$drive/check.log" 2>&1; then return 1; fi
  grep -F 'data in D:\kafka\tmp\zookeeper' "$drive/check.log"
  printf '%s\n' dataDir=D:/kafka/tmp/zookeeper clientPort=2181 >zoo.cfg
  start server --zoocfg zoo.cfg
  eventually mode 2181
  prints yes zabkeeper get /kept
}

check_reader_of_old_files() {
  local oldest
  small_files
  start server --config server.toml --data 'D:\data'
  eventually mode 2181
  zabkeeper create /large
  write_megabytes 8
  eventually has 'data/log/spare.*'
  "$wine" reader.exe 'D:\data\log\log.*' 'D:\data\log\spare.*' >reader.log 2>&1 &
  pids[reader]=$!
  eventually grep -q holding reader.log
  oldest=$(compgen -G 'data/log/log.*' | sort | head -n 1) # until now, a snapshot could retire it
  write_megabytes 10
  eventually grep 'when the program that reads it has closed it' server.log
  zabkeeper set /large last
  test -e "$oldest"

  end reader KILL
  eventually test ! -e "$oldest"
  end server KILL
  start server --config server.toml --data 'D:\data'
  eventually mode 2181
  prints last zabkeeper get /large
}

"check_$2"
