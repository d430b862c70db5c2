package backup

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/s3utils"

	"github.com/zabkeeper/zabkeeper/internal/parallel"
	"github.com/zabkeeper/zabkeeper/storage/snapshot"
)

// scheme begins the address of a folder in an S3-compatible store.
const scheme = "s3://"

func isStoreAddress(address string) bool { return strings.HasPrefix(address, scheme) }

// bucket is a prefix in an S3-compatible store.
type bucket struct {
	client       *minio.Client
	credentials  *credentialChain
	name, prefix string
	retryPolicy  retryPolicy
	outage       outage
}

// requestsMax is how many objects are read or deleted at the same time.
const requestsMax = 16

// triesMax is how often the minio library sends a request whose error it considers temporary. It is low, because
// bucket.retry can report an outage only after the library has given up.
const triesMax = 4

// openBucket opens the bucket at an s3:// address. It takes the endpoint, region and credentials from the standard AWS
// variables and files.
func openBucket(address string, report func(string)) (*bucket, error) {
	name, prefix, _ := strings.Cut(strings.TrimPrefix(address, scheme), "/")
	if err := s3utils.CheckValidBucketName(name); err != nil {
		return nil, fmt.Errorf("%s: %w", address, err)
	}
	if prefix = strings.Trim(prefix, "/"); prefix != "" {
		prefix += "/"
	}
	endpoint := cmp.Or(os.Getenv("AWS_ENDPOINT_URL_S3"), os.Getenv("AWS_ENDPOINT_URL"), "https://s3.amazonaws.com")
	endpointURL, err := url.Parse(endpoint)
	if err != nil || endpointURL.Host == "" {
		return nil, fmt.Errorf("AWS_ENDPOINT_URL is %q, want an address such as https://minio.example.com", endpoint)
	}
	transport, err := minio.DefaultTransport(endpointURL.Scheme != "http")
	if err != nil {
		return nil, err
	}
	transport.ExpectContinueTimeout = time.Second // some stores ignore "Expect: 100-continue"
	chain := new(credentialChain)
	wrapper := &storeTransport{
		RoundTripper: transport,
		path:         strings.TrimRight(endpointURL.Path, "/"),
		region:       cmp.Or(os.Getenv("AWS_REGION"), os.Getenv("AWS_DEFAULT_REGION")),
		creds:        credentials.New(chain),
	}
	options := &minio.Options{
		Creds:      wrapper.creds,
		Secure:     endpointURL.Scheme != "http",
		Region:     wrapper.region,
		Transport:  wrapper,
		MaxRetries: triesMax,
	}
	if wrapper.path != "" {
		wrapper.region = cmp.Or(wrapper.region, "us-east-1")
		options.Region, options.BucketLookup = wrapper.region, minio.BucketLookupPath
	}
	client, err := minio.New(endpointURL.Host, options)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", address, err)
	}
	if strings.EqualFold(os.Getenv("AWS_USE_DUALSTACK_ENDPOINT"), "false") {
		client.SetS3EnableDualstack(false)
	}
	return &bucket{
		client:      client,
		credentials: chain,
		name:        name,
		prefix:      prefix,
		retryPolicy: defaultRetryPolicy,
		outage: outage{
			report:      report,
			describeLag: func() string { return "" },
		},
	}, nil
}

// pieceBytes is the size from which a file is sent as a multipart upload, so that a failure repeats only one piece.
const pieceBytes = 16 << 20

// putFile stores a file. For the argument 'forever', see the method retry.
func (b *bucket) putFile(ctx context.Context, forever bool, key, file string) error {
	f, err := os.Open(file)
	if err != nil {
		return err
	}
	defer f.Close() //nolint:errcheck // only read
	info, err := f.Stat()
	if err != nil {
		return err
	}
	return b.upload(ctx, forever, key, f, info.Size())
}

// put stores an object.
func (b *bucket) put(ctx context.Context, forever bool, key string, content []byte) error {
	return b.upload(ctx, forever, key, bytes.NewReader(content), int64(len(content)))
}

// putOptions asks for an MD5 checksum, which buckets with an object lock require. It disables SHA-256, because storeTransport may have
// to sign the request again, and cannot do that for signed chunks.
func putOptions() minio.PutObjectOptions {
	return minio.PutObjectOptions{PartSize: pieceBytes, SendContentMd5: true, DisableContentSha256: true}
}

// upload stores an object. After a failure, it first checks whether the object exists, because only the response may
// have been lost, and a store refuses to complete a multipart upload twice. If the object is missing, the upload begins
// again.
func (b *bucket) upload(ctx context.Context, forever bool, key string, content io.ReaderAt, size int64) error {
	options := putOptions()
	tried := false
	return b.retry(ctx, forever, fmt.Sprintf("store %s in bucket %s", b.prefix+key, b.name), func(ctx context.Context) error {
		if tried {
			stored, err := b.has(ctx, key, size)
			if stored {
				return nil
			}
			if err != nil && !isPermanent(err) { // the store still fails, so sending the content again would be wasted
				return err
			}
		}
		tried = true
		_, err := b.client.PutObject(ctx, b.name, b.prefix+key, io.NewSectionReader(content, 0, size), size, options)
		if !isPermanent(err) {
			return err
		}
		// The library may have repeated an upload that had succeeded, and the store may have refused that as an
		// overwrite.
		if stored, _ := b.has(ctx, key, size); stored {
			return nil
		}
		return err
	})
}

// has reports whether the store has an object of this size.
func (b *bucket) has(ctx context.Context, key string, size int64) (bool, error) {
	for o := range b.client.ListObjectsIter(ctx, b.name, minio.ListObjectsOptions{Prefix: b.prefix + key}) {
		if o.Err != nil {
			return false, o.Err
		}
		if o.Key == b.prefix+key {
			return o.Size == size, nil
		}
	}
	return false, ctx.Err() // the library may end the list without an error
}

// readPrefix returns the first bytes of an object.
func (b *bucket) readPrefix(ctx context.Context, key string, size int64) (content []byte, err error) {
	err = b.retry(ctx, false, fmt.Sprintf("read %s from bucket %s", b.prefix+key, b.name), func(ctx context.Context) error {
		var options minio.GetObjectOptions
		if err := options.SetRange(0, size-1); err != nil {
			return err
		}
		body, _, _, err := minio.Core{Client: b.client}.GetObject(ctx, b.name, b.prefix+key, options)
		if err != nil {
			return err
		}
		content, err = io.ReadAll(io.LimitReader(body, size))
		return errors.Join(err, body.Close())
	})
	return content, err
}

// list returns the objects below a path. For the whole folder, it lists the backups concurrently, because each can have
// many objects.
func (b *bucket) list(ctx context.Context, under string) (map[string]object, error) {
	files, folders, err := b.entries(ctx, under, under != "")
	if err != nil {
		return nil, err
	}
	var mu sync.Mutex
	err = inParallel(folders, func(folder string) error {
		more, _, err := b.entries(ctx, folder, true)
		mu.Lock()
		defer mu.Unlock()
		maps.Copy(files, more)
		return err
	})
	return files, err
}

// entries lists the objects below a path. Unless recursive is set, it returns subfolders instead of their contents. It
// returns only those with a backup's name, because other programs may have folders in the same bucket.
func (b *bucket) entries(ctx context.Context, under string, recursive bool) (files map[string]object, folders []string, err error) {
	err = b.retry(ctx, false, b.listing(under), func(ctx context.Context) error {
		files, folders = map[string]object{}, nil
		for o := range b.client.ListObjectsIter(ctx, b.name, minio.ListObjectsOptions{Prefix: b.prefix + under, Recursive: recursive}) {
			if o.Err != nil {
				return o.Err
			}
			name := strings.TrimPrefix(o.Key, b.prefix)
			switch folder, isFolder := strings.CutSuffix(name, "/"); {
			case !isFolder:
				files[name] = object{o.Size, o.LastModified}
			case !recursive && IsName(folder):
				folders = append(folders, name)
			}
		}
		return ctx.Err() // the library may end the list without an error
	})
	return files, folders, err
}

// listing names a request for the objects below a path, for errors.
func (b *bucket) listing(under string) string {
	if b.prefix+under == "" {
		return "list bucket " + b.name
	}
	return fmt.Sprintf("list %s in bucket %s", b.prefix+under, b.name)
}

// inParallel calls a function for each name, with up to requestsMax calls at a time, until one call fails.
func inParallel(names []string, do func(string) error) error {
	return parallel.UntilError(len(names), requestsMax, func(i int) error { return do(names[i]) })
}

// fetch copies the objects below a path into dir.
func (b *bucket) fetch(ctx context.Context, under, dir string) error {
	files, err := b.list(ctx, under+"/")
	if err != nil {
		return err
	}
	var names []string
	for file := range files {
		if !filepath.IsLocal(file) {
			return fmt.Errorf("bucket %s has an object with the name %q, which is not part of a backup", b.name, file)
		}
		names = append(names, file)
	}
	return inParallel(names, func(file string) error {
		return b.retry(ctx, false, fmt.Sprintf("read %s from bucket %s", b.prefix+file, b.name), func(ctx context.Context) error {
			return b.client.FGetObject(ctx, b.name, b.prefix+file, filepath.Join(dir, filepath.FromSlash(file)), minio.GetObjectOptions{})
		})
	})
}

// remove deletes a backup. It deletes the snapshot first, because a backup without a snapshot is not listed. If the
// store refuses to delete the snapshot, the backup stays whole. The proof files are deleted last, because their names
// show which cluster any leftover files belong to.
func (b *bucket) remove(ctx context.Context, name string) error {
	files, err := b.list(ctx, name+"/")
	if err != nil {
		return err
	}
	var snapshotFiles, others, proofFiles []string
	for file := range files {
		_, isSnapshot := snapshot.ParseName(path.Base(file))
		_, isProof := parseProofFile(path.Base(file))
		switch {
		case isSnapshot:
			snapshotFiles = append(snapshotFiles, file)
		case isProof:
			proofFiles = append(proofFiles, file)
		default:
			others = append(others, file)
		}
	}
	for _, group := range [][]string{snapshotFiles, others, proofFiles} {
		if err := inParallel(group, func(file string) error {
			return b.retry(ctx, false, fmt.Sprintf("delete %s from bucket %s", b.prefix+file, b.name), func(ctx context.Context) error {
				return b.client.RemoveObject(ctx, b.name, b.prefix+file, minio.RemoveObjectOptions{})
			})
		}); err != nil {
			return err
		}
	}
	return nil
}
