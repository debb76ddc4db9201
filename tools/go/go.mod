module driftlock.example/driftlock.git/tools/go

go 1.19

require (
	github.com/BurntSushi/toml v1.2.0
	github.com/minio/highwayhash v1.0.2
	golang.org/x/crypto v0.4.0
	golang.org/x/sys v0.3.0
)
