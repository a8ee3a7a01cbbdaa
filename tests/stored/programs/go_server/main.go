// Store is a key-value store with one primary and synchronous backups. It imports nothing from upheld.
//
//	store -id 1 -listen 127.0.0.1:8001 -nodes 127.0.0.1:8001,127.0.0.1:8002 [-bug NAME]
package main

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httputil"
	"net/url"
	"strings"
	"time"
)

var (
	id     = flag.Int("id", 1, "the position of this node in -nodes")
	listen = flag.String("listen", "127.0.0.1:8001", "the address to listen on")
	nodes  = flag.String("nodes", "127.0.0.1:8001", "the addresses of all nodes, starting with the primary")
	bug    = flag.String("bug", "", "plant a bug: no-sync, read-during-sync, torn-tail or backup-reads")
)

type server struct {
	table   *table
	backups []string
	client  http.Client
}

func main() {
	flag.Parse()
	addresses := strings.Split(*nodes, ",")
	table, err := openTable("table.log")
	if err != nil {
		log.Fatalf("cannot open the table: %v", err)
	}
	s := &server{table: table, backups: addresses[1:], client: http.Client{Timeout: 500 * time.Millisecond}}

	if *id == 1 {
		http.HandleFunc("GET /keys/{key}", s.get)
		http.HandleFunc("PUT /keys/{key}", s.put)
	} else {
		http.Handle("/keys/", httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: addresses[0]}))
		http.HandleFunc("POST /records", s.receive)
		if *bug == "backup-reads" {
			http.HandleFunc("GET /keys/{key}", s.get)
		}
	}
	log.Printf("serving %d keys at %s", len(table.records), *listen)
	log.Fatal(http.ListenAndServe(*listen, nil))
}

func (s *server) get(w http.ResponseWriter, r *http.Request) {
	io.WriteString(w, s.table.get(r.PathValue("key")))
}

func (s *server) put(w http.ResponseWriter, r *http.Request) {
	value, err := io.ReadAll(r.Body)
	if err == nil {
		err = s.replicate(s.table.put(r.PathValue("key"), string(value)))
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
	}
}

func (s *server) replicate(written record) error {
	for _, backup := range s.backups {
		response, err := s.client.Post("http://"+backup+"/records", "application/json", bytes.NewReader(written.encode()))
		if err != nil {
			return err
		}
		response.Body.Close()
		if response.StatusCode != http.StatusOK {
			return fmt.Errorf("%s answered %s", backup, response.Status)
		}
	}
	return nil
}

func (s *server) receive(w http.ResponseWriter, r *http.Request) {
	var received record
	if err := json.NewDecoder(r.Body).Decode(&received); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	s.table.merge(received)
}
