package driftlock

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"os"
	"reflect"
	"testing"
)

type hexBytes []byte

func (h *hexBytes) UnmarshalText(text []byte) (err error) {
	*h, err = hex.DecodeString(string(text))
	return err
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func equal[T any](t *testing.T, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func readVectors(t *testing.T, name string, into any) {
	equal(t, json.Unmarshal(must(os.ReadFile("../../docs/"+name+"-vectors.json")), into), nil)
}

func TestNamesAndSlots(t *testing.T) {
	var vectors struct {
		Names []struct{ Name, Key hexBytes }
		Slots []struct {
			Namespace uint16 `json:"namespace_id"`
			Key       hexBytes
			Slot      int
		}
	}
	readVectors(t, "protocol", &vectors)
	equal(t, len(vectors.Names) > 0 && len(vectors.Slots) > 0, true)
	for _, v := range vectors.Names {
		equal(t, must(keyOf(string(v.Name))), string(v.Key))
	}
	for _, v := range vectors.Slots {
		equal(t, claim{namespace: v.Namespace, key: string(v.Key)}.keySlot(), v.Slot)
	}
}

func TestSealing(t *testing.T) {
	var v map[string]hexBytes
	readVectors(t, "encryption", &v)
	bound := must(parseKey(fmt.Sprintf("[[client]]\nid=1\nservice='payments'\nkey='%x'", v["client_key"]), 0))
	equal(t, bound.secret, []byte(v["client_key_for_payments"]))
	encrypted := must(newEncrypter(v["session_key"], v["client_secret"], v["node_public"], false))
	withAES := must(newEncrypter(v["session_key"], v["client_secret"], v["node_public"], true))
	equal(t, withAES.seal(join(v["request"])), []byte(v["request_encrypted_by_aes_gcm_as_number_1"]))
	equal(t, encrypted.seal(join(v["request"])), []byte(v["request_encrypted_as_number_1"]))
	for _, keys := range []sealer{encrypted, withAES, signer(v["session_key"])} {
		sealed := keys.seal(join(v["request"]))
		equal(t, keys.open(sealed), []byte(v["request"][headerBytes:]))
		for i := range sealed {
			changed := join(sealed)
			changed[i]++
			equal(t, keys.open(changed), nil)
			_, accepted := parseHeader(sealed[:i])
			equal(t, accepted, false)
		}
	}
}

func TestLeaseEnds(t *testing.T) {
	var vectors struct {
		Cases []struct {
			Name      string
			Exchanges []map[string]int64
			Over      int64 `json:"over_local_ns"`
		}
	}
	readVectors(t, "lease", &vectors)
	equal(t, len(vectors.Cases) > 0, true)
	for _, v := range vectors.Cases {
		var l lease
		for i, e := range v.Exchanges {
			h := header{timeNs: e["time_ns"], errorNs: uint32(e["error_ns"]), residenceNs: uint32(e["residence_ns"]),
				stampSource: uint8(e["steps"]) * stepUnit}
			if i == 0 {
				l = newLease(localDrift, h, e["sent_local_ns"], e["received_local_ns"])
			}
			l.learnClock(h, e["sent_local_ns"], e["received_local_ns"])
			l.extend(l.believed(e["lease_end_ns"], false))
		}
		if l.untilNs <= v.Over-5000 || l.untilNs > v.Over+5000 {
			t.Errorf("%s: off by %d ns", v.Name, l.untilNs-v.Over)
		}
	}
}
