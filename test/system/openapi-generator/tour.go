package main

import (
	"context"
	"fmt"
	"log"
	"net/http"
	"os"

	"tour/manage"
	"tour/metadata"
)

func main() {
	ctx := context.Background()
	manageConfig, metadataConfig := manage.NewConfiguration(), metadata.NewConfiguration()
	manageConfig.Servers = manage.ServerConfigurations{{URL: os.Args[1]}}
	metadataConfig.Servers = metadata.ServerConfigurations{{URL: os.Args[2]}}
	operator, guest := manage.NewAPIClient(manageConfig), metadata.NewAPIClient(metadataConfig)

	lease := ok(operator.LeasesAPI.AcquireLease(ctx, "locks/go").AcquireLeaseRequest(manage.AcquireLeaseRequest{Ttl: 60}).Execute())
	ok(operator.DataAPI.MergeData(ctx, "/tour").Body(map[string]string{"client": "go"}).XMetadIfLease(lease.Id).Execute())
	written := ok(operator.HistoryAPI.GetHistory(ctx, "tour").Execute()).Changes[0].Version
	changed := ok(operator.HistoryAPI.GetChanges(ctx).From(lease.Token).Execute()).Changes[0].Version
	read := ok(guest.DefaultAPI.GetSelfPath(ctx, "client").Envelope(true).MinVersion(written).Execute()).Envelope
	ok(operator.NodeAPI.GetStatus(ctx).Execute())
	ok(operator.LeasesAPI.ReleaseLease(ctx, "locks/go").Token(lease.Token).Execute())
	fmt.Println(lease.Token, written, changed, read.Version)
}

func ok[T any](body T, _ *http.Response, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return body
}
