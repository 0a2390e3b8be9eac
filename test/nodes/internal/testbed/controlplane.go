package testbed

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"

	"github.com/nodefence/nodefence/test/controlplane"
)

// The testbed has one key and one certificate, for all of its servers. Each kubelet signs its own, as with kubeadm.
const (
	certFile = "ca.crt"
	keyFile  = "ca.key"
)

func (t *Testbed) writeCertificate() error {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return err
	}
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: "nodefence lab"}, IPAddresses: []net.IP{net.ParseIP(apiServerIP)},
		NotBefore: time.Now().AddDate(0, 0, -1), NotAfter: time.Now().AddDate(10, 0, 0),
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageDigitalSignature,
	}
	cert, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	if err != nil {
		return err
	}
	private, err := x509.MarshalECPrivateKey(key)
	if err != nil {
		return err
	}
	return errors.Join(
		os.WriteFile(t.state(certFile), pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert}), 0o600),
		os.WriteFile(t.state(keyFile), pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: private}), 0o600))
}

var processEnv = []string{"GOGC=300"}

func (t *Testbed) startProcess(name, path string, args ...string) (*controlplane.Process, error) {
	p, err := controlplane.StartProcess(t.cfg.Dir, name, processEnv, path, args...)
	if err == nil {
		t.closers = append(t.closers, func() { kill(p) })
	}
	return p, err
}

// supervise starts a process and restarts it whenever it exits, as the kubelet does for a static pod.
// It returns a function that ends the process for good.
func (t *Testbed) supervise(name, path string, args ...string) (stop func(), err error) {
	p, err := controlplane.StartProcess(t.cfg.Dir, name, processEnv, path, args...)
	if err != nil {
		return nil, err
	}
	stopped, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		for {
			select {
			case <-stopped:
				kill(p)
				return
			case <-time.After(time.Second):
			}
			if !p.Exited() {
				continue
			}
			// If the start fails, the next iteration tries again.
			if next, err := controlplane.StartProcess(t.cfg.Dir, name, processEnv, path, args...); err == nil {
				p = next
			}
		}
	}()
	stop = sync.OnceFunc(func() {
		close(stopped)
		<-ended
	})
	t.closers = append(t.closers, stop)
	return stop, nil
}

// kill kills a process unless it has exited, in which case its ID may belong to another.
func kill(p *controlplane.Process) {
	if !p.Exited() {
		p.Kill()
	}
}

// startEtcd also creates the credentials and the client, which outlast a restart of the API server.
func (t *Testbed) startEtcd(context.Context) (err error) {
	tokens := "token-of-admin,admin,admin,system:masters\n"
	for _, m := range t.Machines {
		tokens += fmt.Sprintf("token-of-%[1]s,system:node:%[1]s,%[1]s,system:nodes\n", m.Name())
	}
	t.Kubeconfig = t.state("kubeconfig")
	t.REST = &rest.Config{
		Host: "https://" + apiServerIP, BearerToken: "token-of-admin", TLSClientConfig: rest.TLSClientConfig{CAFile: t.state(certFile)},
		QPS: -1, Timeout: 20 * time.Second,
	}
	if err := errors.Join(os.WriteFile(t.state("tokens.csv"), []byte(tokens), 0o600), controlplane.WriteKubeconfig(t.REST, t.Kubeconfig)); err != nil {
		return err
	}
	protobuf := rest.CopyConfig(t.REST)
	protobuf.ContentType = runtime.ContentTypeProtobuf
	if t.Client, err = kubernetes.NewForConfig(protobuf); err != nil {
		return err
	}
	t.etcd, err = t.startProcess("etcd", t.cfg.Binaries.Etcd, "--data-dir", t.state("etcd"), "--unsafe-no-fsync", "--log-level", "warn",
		"--listen-client-urls", etcdURL, "--advertise-client-urls", etcdURL, "--listen-peer-urls", "http://127.0.0.1:2380")
	return err
}

const etcdURL = "http://127.0.0.1:2379"

// StartAPIServer starts the API server and waits until it is ready.
func (t *Testbed) StartAPIServer(ctx context.Context) error {
	cert, key := t.state(certFile), t.state(keyFile)
	p, err := t.startProcess("kube-apiserver", t.cfg.Binaries.APIServer, "--etcd-servers", etcdURL,
		"--bind-address", apiServerIP, "--advertise-address", apiServerIP, "--secure-port", "443", "--service-cluster-ip-range", serviceRange,
		"--tls-cert-file", cert, "--tls-private-key-file", key, "--token-auth-file", t.state("tokens.csv"),
		"--service-account-key-file", key, "--service-account-signing-key-file", key, "--service-account-issuer", "https://kubernetes.default.svc",
		"--authorization-mode", "Node,RBAC", "--enable-admission-plugins", "NodeRestriction", "--allow-privileged",
		"--kubelet-preferred-address-types", "InternalIP")
	if err != nil {
		return err
	}
	t.apiServer = p
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	return Await(ctx, func() error {
		for _, p := range []*controlplane.Process{t.etcd, t.apiServer} {
			if p.Exited() {
				cancel(p.Failure())
			}
		}
		_, err := t.Client.CoreV1().RESTClient().Get().AbsPath("/readyz").DoRaw(ctx)
		return err
	})
}

// StopAPIServer kills the API server.
func (t *Testbed) StopAPIServer() { kill(t.apiServer) }

// startControllers starts the controller manager and the scheduler, with their default timers.
func (t *Testbed) startControllers(context.Context) (err error) {
	common := []string{"--kubeconfig", t.Kubeconfig, "--leader-elect=false", "--secure-port", "0"}
	t.controllers, err = t.startProcess("kube-controller-manager", t.cfg.Binaries.ControllerManager, append([]string{
		"--root-ca-file", t.state(certFile), "--service-account-private-key-file", t.state(keyFile), "--use-service-account-credentials",
		"--flex-volume-plugin-dir", filepath.Join(t.cfg.Dir, "flex")}, common...)...)
	if err != nil {
		return err
	}
	// The scheduler exits if a pod was recreated on another node while its watch was interrupted.
	t.stopScheduler, err = t.supervise("kube-scheduler", t.cfg.Binaries.Scheduler, common...)
	return err
}
