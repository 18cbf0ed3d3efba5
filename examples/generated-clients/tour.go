package main

import (
	"context"
	"fmt"
	"log"
	"net/http"
	"os"
)

func main() {
	client, err := NewClientWithResponses(os.Getenv("METAD_URL"), WithRequestEditorFn(addHeaders))
	if err != nil {
		log.Fatal(err)
	}
	ctx, host, allow := context.Background(), "192.0.2.2", RuleMode(1)

	ok(client.MergeDataWithResponse(ctx, "nodes/go", nil, map[string]string{"zone": "b"}))
	ok(client.MergeMappingWithResponse(ctx, host, nil, map[string]string{"node": "/nodes/go"}))
	ok(client.SetRulesWithResponse(ctx, nil, Rules{host: {{Path: "/nodes/go", Mode: &allow}}}))

	fmt.Println("data", *ok(client.GetDataWithResponse(ctx, "nodes/go/zone", nil)).JSON200)
	fmt.Println("mapping", *ok(client.GetMappingWithResponse(ctx, host+"/node", nil)).JSON200)
	rules := *ok(client.GetRulesWithResponse(ctx, &GetRulesParams{Hosts: &[]string{host}})).JSON200
	fmt.Println("rule", (*rules[host])[0].Path)
}

func addHeaders(_ context.Context, request *http.Request) error {
	request.Header.Set("Accept", "application/json")
	request.Header.Set("Authorization", "Bearer "+os.Getenv("METAD_TOKEN"))
	return nil
}

func ok[T interface{ StatusCode() int }](response T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	if response.StatusCode() != http.StatusOK {
		log.Fatalf("status %d", response.StatusCode())
	}
	return response
}
