module driftlock.example/driftlock.git/tools/go

go 1.26.0

require (
	github.com/BurntSushi/toml v1.6.0
	github.com/minio/highwayhash v1.0.4
	golang.org/x/crypto v0.62.0
	golang.org/x/sys v0.51.0
)
