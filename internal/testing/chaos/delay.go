package main

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"os"
	"strings"
)

// proxyAt is the address of the proxy's control API.
const proxyAt = "127.0.0.1:7090"

// throughProxy routes all connections between nodes through a TCP proxy. It is used instead of
// netem, which the kernel may lack.
func throughProxy(ctx context.Context, c *cluster) error {
	args, change := []string{c.binary, "feed", "proxy", "--control", proxyAt, "--output", "json"}, []string(nil)
	for i, n := range c.nodes {
		there, here := addresses[n.ID]+":7101", fmt.Sprintf("%s:%d", hubAt, 7101+i)
		args = append(args, "--tcp", here+"="+there)
		change = append(change, `addr: "`+there, `addr: "`+here)
	}
	if err := c.rewrite(change...); err != nil {
		return err
	}
	p, err := start(&c.running, "", c.at("proxy.log"), args...)
	if err != nil {
		return err
	}
	c.tools = append(c.tools, p)
	return p.WaitForLog(ctx, "control: ")
}

// delayed delays all traffic between nodes.
func delayed(by string) injector {
	return func(ctx context.Context, c *cluster, _ []*node) (func(context.Context) (int, error), error) {
		end := func(ctx context.Context) (int, error) {
			said, err := os.ReadFile(c.at("proxy.log"))
			if err != nil {
				return 0, err
			}
			return strings.Count(string(said), `"kind":"delay"`), setProxyFaults(ctx, ``)
		}
		return end, setProxyFaults(ctx, `{"id": "late", "kind": "delay", "when": {"every": 1}, "with": {"delay": "`+by+`"}}`)
	}
}

func setProxyFaults(ctx context.Context, faults string) error {
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+proxyAt+"/api/v1/faults", bytes.NewBufferString(`{"faults": [`+faults+`]}`))
	if err != nil {
		return err
	}
	r.Header.Set("Content-Type", "application/json")
	answer, err := http.DefaultClient.Do(r)
	if err != nil {
		return err
	}
	defer func() { _ = answer.Body.Close() }()
	if answer.StatusCode != http.StatusOK {
		return fmt.Errorf("set proxy faults: %s", answer.Status)
	}
	return nil
}
