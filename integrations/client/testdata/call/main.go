// Call sends one request through the client of the manage port, for the tests that have real nodes:
//
//	call ENDPOINTS TOKEN PATH [VALUE]
//
// With a value it writes, and prints the version. Without one it prints what it has read.
package main

import (
	"context"
	"fmt"
	"log"
	"net/http"
	"os"
	"strings"

	"metad/integrations/client"
)

func main() {
	options := client.ManageOptions{Token: os.Args[2]}
	options.Nodes = strings.Split(os.Args[1], ",")
	manage, err := client.NewManage(options)
	check(err)
	if len(os.Args) == 4 {
		answer, err := manage.Read(context.Background(), os.Args[3])
		check(err)
		fmt.Printf("%s", answer.Body)
		return
	}
	answer, err := manage.Write(context.Background(), client.Write{Method: http.MethodPut, Path: os.Args[3], Body: os.Args[4]})
	check(err)
	fmt.Print(answer.Version)
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
