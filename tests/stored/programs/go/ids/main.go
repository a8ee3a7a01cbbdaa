// A Maelstrom node whose random ids are too short to be unique.
package main

import (
	"encoding/json"
	"math/rand/v2"
	"os"
)

type message struct {
	Src  string         `json:"src"`
	Dest string         `json:"dest"`
	Body map[string]any `json:"body"`
}

func main() {
	input := json.NewDecoder(os.Stdin)
	for {
		var request message
		if input.Decode(&request) != nil {
			return
		}
		body := map[string]any{"type": request.Body["type"].(string) + "_ok", "in_reply_to": request.Body["msg_id"]}
		if request.Body["type"] == "generate" {
			body["id"] = rand.IntN(3)
		}
		json.NewEncoder(os.Stdout).Encode(message{request.Dest, request.Src, body})
	}
}
