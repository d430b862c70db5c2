package monitor

import (
	"fmt"
	"strings"

	"github.com/zabkeeper/zabkeeper/node/clients"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

func (m *Monitor) statClientList(asker *clients.Conn) string {
	var b strings.Builder
	b.WriteString("Clients:\n")
	for _, c := range m.conns() {
		ops := 1
		if c == asker {
			ops = 0
		}
		info := c.Info()
		fmt.Fprintf(&b, " /%s[%d](queued=%d,recved=%d,sent=%d)\n", info.Remote, ops, info.Queued, info.Received, info.Sent)
	}
	b.WriteString("\n")
	return b.String()
}

func (m *Monitor) answerCons() string {
	var b strings.Builder
	for _, c := range m.conns() {
		info := c.Info()
		fmt.Fprintf(&b, " /%s[1](queued=%d,recved=%d,sent=%d", info.Remote, info.Queued, info.Received, info.Sent)
		if info.Session != 0 {
			writeConsSessionFields(&b, &info)
		}
		b.WriteString(")\n")
	}
	b.WriteString("\n")
	return b.String()
}

func writeConsSessionFields(b *strings.Builder, info *clients.Info) {
	lastOp, lastZxid := lastOpName(info.LastOp, info.Received), info.LastZxid
	if lastOp == "NA" {
		lastZxid = ^zxid.Zxid(0)
	}
	fmt.Fprintf(b, ",sid=0x%x,lop=%s,est=%d,to=%d", info.Session, lastOp, info.OpenedMs, info.TimeoutMs)
	if info.LastXid > 0 {
		fmt.Fprintf(b, ",lcxid=0x%x", info.LastXid)
	}
	fmt.Fprintf(b, ",lzxid=0x%x,lresp=%d,llat=%d,minlat=%d,avglat=%d,maxlat=%d", uint64(lastZxid),
		info.LastResponse.Milliseconds(), info.LastLatency.Milliseconds(), info.Latency.Min.Milliseconds(), int64(info.Latency.MeanMillis()),
		info.Latency.Max.Milliseconds())
}

// lastOpName returns ZooKeeper's short name of an operation.
func lastOpName(op wire.OpCode, received uint64) string {
	names := map[wire.OpCode]string{
		wire.OpPing:                 "PING",
		wire.OpMulti:                "MULT",
		wire.OpMultiRead:            "MLTR",
		wire.OpCreate:               "CREA",
		wire.OpCreate2:              "CREA",
		wire.OpCreateContainer:      "CREA",
		wire.OpCreateTTL:            "CREA",
		wire.OpDelete:               "DELE",
		wire.OpSetData:              "SETD",
		wire.OpReconfig:             "RECO",
		wire.OpSetACL:               "SETA",
		wire.OpCloseSession:         "CLOS",
		wire.OpSync:                 "SYNC",
		wire.OpExists:               "EXIS",
		wire.OpGetData:              "GETD",
		wire.OpSetWatches:           "SETW",
		wire.OpSetWatches2:          "STW2",
		wire.OpAddWatch:             "ADDW",
		wire.OpGetACL:               "GETA",
		wire.OpGetChildren:          "GETC",
		wire.OpGetChildren2:         "GETC",
		wire.OpFilteredList:         "GETC",
		wire.OpListWithData:         "GETC",
		wire.OpGetAllChildrenNumber: "GETACN",
		wire.OpCheckWatches:         "CHKW",
		wire.OpRemoveWatches:        "REMW",
		wire.OpWhoAmI:               "HOMI",
		wire.OpGetEphemerals:        "GETE",
		wire.OpLinearizable:         "LINR",
		wire.OpListPage:             "LSTP",
		wire.OpDeleteRecursive:      "DELR",
		wire.OpCreateParents:        "CREP",
		wire.OpCreateIfNotExists:    "CREA",
		wire.OpTryRemove:            "DELE",
		wire.OpRemoveRecursive:      "DELR",
		wire.OpKeeperCheckNotExists: "CHEC",
		wire.OpCheckStat:            "CHEC",
		wire.OpSetReplyLimit:        "RPLM",
		wire.OpCopy:                 "COPY",
	}
	if name := names[op]; name != "" && received > 0 {
		return name
	}
	if received > 0 && op == 0 {
		return "SESS"
	}
	return "NA"
}
