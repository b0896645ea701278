package redeploy

// nameIndex has the positions of the strategies in a list that no longer changes. A comparison looks up
// each strategy several times, on the goroutine of the order manager. With thousands of strategies,
// linear searches would outlast its watchdog.
type nameIndex map[string]int

func indexNames[T any](list []T, nameOf func(*T) string) nameIndex {
	index := make(nameIndex, len(list))
	for n := len(list) - 1; n >= 0; n-- { // the first of equal names wins
		index[nameOf(&list[n])] = n
	}
	return index
}

// findName returns the element of list that has the name. Without an index, it searches the list.
func findName[T any](list []T, index nameIndex, nameOf func(*T) string, name string) (found T, ok bool) {
	if index != nil {
		if n, ok := index[name]; ok {
			return list[n], true
		}
		return found, false
	}
	for n := range list {
		if nameOf(&list[n]) == name {
			return list[n], true
		}
	}
	return found, false
}
