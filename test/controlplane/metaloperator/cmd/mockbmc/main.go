// Command mockbmc serves the mock BMC of IronCore's metal-operator over HTTP, at the address in its argument. The mock's own
// command listens on a fixed port of every interface.
package main

import (
	"context"
	"log"
	"os"

	"github.com/go-logr/logr"
	"github.com/ironcore-dev/metal-operator/bmc/mock/server"
)

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: mockbmc HOST:PORT")
	}
	log.Fatal(server.NewMockServer(logr.Discard(), os.Args[1]).Start(context.Background()))
}
