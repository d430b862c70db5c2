package tree

import (
	"compress/gzip"
	"encoding/binary"
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// TestReleasedTransactions applies transactions as released versions logged them. Each file has
// random transactions: length, transaction, and the upper half of the digest that the released version had
// after it. If this fails after a change, servers of different versions would get different trees from one
// log. Package formats says how to make such a change.
func TestReleasedTransactions(t *testing.T) {
	files, err := filepath.Glob("testdata/transactions/*.gz")
	if err != nil || len(files) < 2 {
		t.Fatalf("got %d files, %v", len(files), err)
	}
	for _, name := range files {
		t.Run(filepath.Base(name), func(t *testing.T) {
			tree, z := New(), zxid.New(1, 0)
			for b := unzipped(t, name); len(b) > 0; {
				length, n := binary.Uvarint(b)
				raw, digest := b[n:][:length], b[n:][length:]
				b = digest[4:]
				z++
				var txn Transaction
				if err := DecodeTransaction(raw, &txn); err != nil {
					t.Fatalf("transaction %s: %v", z, err)
				}
				// The files also have malformed transactions, which no server would have proposed.
				proposed := CheckForm(txn.Op.code(), slices.Clone(txn.Body), txn.Identities, txn.Settings) == wire.OK
				if err := txn.CheckKnown(); err != nil && proposed {
					t.Fatalf("transaction %s: %v", z, err)
				}
				var res Result
				tree.Apply(z, &txn, nil, nil, &res)
				if got, want := uint32(tree.Digest()>>32), binary.LittleEndian.Uint32(digest); got != want {
					t.Fatalf("%s has another outcome than when it was logged: digest %08x, want %08x\n%s %q\n%+v",
						z, got, want, txn.Op, txn.Body[:min(len(txn.Body), 500)], res)
				}
			}
		})
	}
}

func unzipped(t *testing.T, name string) []byte {
	t.Helper()
	f, err := os.Open(name)
	require.NoError(t, err)
	defer func() { _ = f.Close() }()
	r, err := gzip.NewReader(f)
	require.NoError(t, err)
	b, err := io.ReadAll(r)
	require.NoError(t, err)
	return b
}
