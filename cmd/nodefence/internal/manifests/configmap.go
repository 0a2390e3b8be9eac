package manifests

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
)

const (
	// maxClientSide is the longest JSON string that kubectl apply can store without --server-side. It
	// copies the object into an annotation, and annotations are limited to 256 KiB.
	maxClientSide = 255 << 10
	// maxConfigMap is the API server's limit on the data of a ConfigMap.
	maxConfigMap = corev1.MaxSecretSize
	// compressedPrefix is the gzip header in base64, by which config.Parse recognizes a compressed file.
	compressedPrefix = "H4sI"
)

// configMap returns the ConfigMap for a valid configuration, which it compresses if it is large.
func (f manifestFlags) configMap(text []byte, errs io.Writer) (corev1.ConfigMap, error) {
	if !fitsClientSide(text) && !bytes.HasPrefix(text, []byte(compressedPrefix)) {
		var err error
		if text, err = compress(text); err != nil {
			return corev1.ConfigMap{}, err
		}
	}
	if len(text) > maxConfigMap {
		return corev1.ConfigMap{}, fmt.Errorf("the configuration has %d bytes even when compressed, but a ConfigMap holds at most %d; "+
			"replace machine.nodes with machine.template, or the fingerprints with tls.caFile", len(text), maxConfigMap)
	}
	if !fitsClientSide(text) {
		cli.PrintWrapped(errs, "note: apply these manifests with --server-side, which a configuration of this size requires")
	}
	return corev1.ConfigMap{
		TypeMeta:   metav1.TypeMeta{APIVersion: "v1", Kind: "ConfigMap"},
		ObjectMeta: metav1.ObjectMeta{Name: "nodefence", Namespace: f.namespace},
		Data:       map[string]string{"config.yaml": string(text)},
	}, nil
}

func fitsClientSide(text []byte) bool {
	quoted, err := json.Marshal(string(text))
	return err == nil && len(quoted) <= maxClientSide
}

// compress is like `gzip | base64`.
func compress(text []byte) ([]byte, error) {
	var compressed bytes.Buffer
	w := gzip.NewWriter(&compressed)
	_, err := w.Write(text)
	if err := errors.Join(err, w.Close()); err != nil {
		return nil, fmt.Errorf("compress the configuration: %w", err)
	}
	return base64.StdEncoding.AppendEncode(nil, compressed.Bytes()), nil
}
