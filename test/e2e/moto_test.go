//go:build integration

package e2e

import (
	"net"
	"sync"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/ec2"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/aws"
	"github.com/nodefence/nodefence/providers/providertest"
	"github.com/nodefence/nodefence/test/internal/programs"
	"github.com/nodefence/nodefence/test/peers"
)

// TestMoto runs the aws driver against moto, an independent implementation of the EC2 API.
func TestMoto(t *testing.T) {
	t.Setenv("MOTO_EC2_LOAD_DEFAULT_AMIS", "false")
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	python, err := programs.Moto(t.Context(), t.Output())
	peers.RequireInstalled(t, "moto", err)
	peers.Isolated(t, func() {
		const address = "127.0.0.1:5000"
		ctx := t.Context()
		peers.Serve(t, python, "-m", "moto.server", "-H", "127.0.0.1", "-p", "5000")
		for end := time.Now().Add(3 * time.Minute); ; time.Sleep(200 * time.Millisecond) {
			conn, err := net.Dial("tcp", address)
			if err == nil {
				_ = conn.Close()
				break
			}
			if time.Now().After(end) {
				t.Fatalf("moto did not start: %v", err)
			}
		}
		key := providers.Credentials{Username: "AKIAEXAMPLE", Password: "example-secret"}
		client := ec2.New(ec2.Options{Region: "us-east-1", BaseEndpoint: new("http://" + address), Credentials: credentials.NewStaticCredentialsProvider(key.Username, key.Password, "")})
		const withoutInstanceStore = "m5.large" // The driver does not stop an instance of moto's default type, which has one.
		started, err := client.RunInstances(ctx, &ec2.RunInstancesInput{ImageId: new("ami-12345678"), InstanceType: withoutInstanceStore, MinCount: new(int32(2)), MaxCount: new(int32(2))})
		must(t, err)
		var machines []providers.Machine
		for _, id := range []string{*started.Instances[0].InstanceId, *started.Instances[1].InstanceId, "i-0123456789abcdef0"} {
			m := providers.Machine{Address: "aws:///" + *started.Instances[0].Placement.AvailabilityZone + "/" + id, Credentials: key}
			m.Expected.InstanceID = id
			machines = append(machines, m)
		}
		d, err := aws.New(providers.Settings{Now: time.Now, TLS: providers.TLS{Insecure: true}, Options: []byte(`{"endpoint": "http://` + address + `"}`)})
		must(t, err)
		// The readings share a batch, in which the last instance does not exist.
		expect := func(after string, first, second fencing.PowerState) {
			var wg sync.WaitGroup
			for i, want := range []fencing.PowerState{first, second, fencing.Unknown} {
				wg.Go(func() {
					r := d.Read(ctx, machines[i])
					if r.Power != want || r.Failed() && r.Failure.Kind != fencing.NotFound {
						t.Errorf("after %s, instance %d: got %v %+v, want %v", after, i, r.Power, r.Failure, want)
					}
				})
			}
			wg.Wait()
		}

		if _, access := providers.Survey(ctx, d, machines[0], true); access.PowerOff != fencing.Permitted {
			t.Errorf("dry run: got %+v, want Permitted", access)
		}
		wrong := machines[0]
		wrong.Expected = machines[1].Expected
		if err := d.PowerOff(ctx, wrong); providertest.KindOf(err) != fencing.WrongMachine {
			t.Errorf("got %v, want WrongMachine", err)
		}
		expect("a dry run and a refused power-off", fencing.On, fencing.On)
		for range 2 {
			must(t, d.PowerOff(ctx, machines[0]))
			expect("a power-off", fencing.Off, fencing.On)
		}
		must(t, d.PowerOn(ctx, machines[0]))
		_, err = client.TerminateInstances(ctx, &ec2.TerminateInstancesInput{InstanceIds: []string{machines[1].Expected.InstanceID}})
		must(t, err)
		expect("a power-on and a termination", fencing.On, fencing.Off)
	})
}
