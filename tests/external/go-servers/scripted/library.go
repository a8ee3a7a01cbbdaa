package main

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	mathrand "math/rand/v2"
	"net"
	"net/http"
	"os"
	"os/signal"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

var certificate []byte

// relay lets another node perform a step.
func relay(to, step string) (string, error) {
	connection, err := net.Dial("tcp", to)
	if err != nil {
		return "", err
	}
	defer connection.Close()
	var observations []string
	check(json.NewEncoder(connection).Encode([]string{step}))
	check(json.NewDecoder(connection).Decode(&observations))
	return observations[0], nil
}

// serveHTTPS performs the step that the path of a request names.
func serveHTTPS() {
	key := must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	template := &x509.Certificate{DNSNames: []string{must(os.Hostname())}, NotAfter: time.Now().Add(time.Hour)}
	certificate = must(x509.CreateCertificate(rand.Reader, template, template, key.Public(), key))
	config := &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{certificate}, PrivateKey: key}}}
	handle := func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, perform(r.URL.Path[1:])) }
	go http.Serve(must(tls.Listen("tcp", ":443", config)), http.HandlerFunc(handle))
}

func getHTTPS(node, step string) ([]byte, error) {
	var trusted []byte
	check(json.Unmarshal([]byte(must(relay(node+":7000", "certificate"))), &trusted))
	roots := x509.NewCertPool()
	roots.AddCert(must(x509.ParseCertificate(trusted)))
	client := http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}}
	response, err := client.Get("https://" + node + "/" + step)
	if err != nil {
		return nil, err.(interface{ Unwrap() error }).Unwrap()
	}
	defer response.Body.Close()
	return io.ReadAll(response.Body)
}

// spin polls in the given way until a timer has fired.
func spin(way string) {
	var flag atomic.Bool
	var mutex sync.Mutex
	channel := make(chan bool)
	isDone := false
	start := time.Now()
	time.AfterFunc(30*time.Millisecond, func() {
		flag.Store(true)
		close(channel)
		isDone = true
	})
	poll := map[string]func() bool{
		"atomic":  flag.Load,
		"gosched": func() bool { runtime.Gosched(); return isDone },
		"mutex":   func() bool { mutex.Lock(); defer mutex.Unlock(); return isDone },
		"clock":   func() bool { return time.Since(start) > 30*time.Millisecond },
		"select": func() bool {
			select {
			case <-channel:
				return true
			default:
				return false
			}
		},
	}[way]
	for !poll() { // line: spin
	}
}

var signals = make(chan os.Signal, 1)

var librarySteps = map[string]any{
	"hostname":    os.Hostname,
	"getenv":      os.Getenv,
	"getwd":       os.Getwd,
	"arguments":   func() []string { return os.Args[2:] },
	"pids":        func() []int { return []int{os.Getpid(), syscall.Getpid(), syscall.Gettid(), os.Getppid()} },
	"crypto-rand": rand.Text,
	"math-rand":   mathrand.Int,
	"print":       func(text string) { fmt.Println(text); println(text) },
	"now":         func() int64 { return time.Now().UnixMilli() },
	"clock-lag": func() time.Duration {
		var now syscall.Timeval
		check(syscall.Gettimeofday(&now))
		return time.Since(time.Unix(now.Unix())).Round(time.Second)
	},
	"interfaces": func() string {
		var found []string
		for _, each := range must(net.Interfaces()) {
			found = append(found, fmt.Sprint(each.Name, must(each.Addrs())))
		}
		return strings.Join(found, " ")
	},
	"notify":      func() { signal.Notify(signals) },
	"stop":        func() int { signal.Stop(signals); return len(signals) },
	"ignore":      func() bool { signal.Ignore(); return signal.Ignored(syscall.SIGHUP) },
	"reset":       func() { signal.Reset() },
	"spin":        spin,
	"serve-https": serveHTTPS,
	"get-https":   getHTTPS,
	"certificate": func() ([]byte, error) { return json.Marshal(certificate) },
	"listen-udp": func(name, at string) {
		connection := must(net.ListenPacket("udp", at))
		defer connection.Close()
		files[name] = must(connection.(*net.UDPConn).File())
	},
	"dial": func(name, network, to string) error {
		connection, err := net.Dial(network, to)
		if err == nil {
			defer connection.Close()
			files[name], err = connection.(interface{ File() (*os.File, error) }).File()
		}
		return err
	},
}
