package recipe

import (
	"os"
	"os/exec"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/testcontainers/testcontainers-go"
	"github.com/testcontainers/testcontainers-go/modules/kafka"
)

func runTests(t *testing.T, servers string) {
	output, err := exec.Command(os.Getenv("ROUND_TRIP"), servers).CombinedOutput()
	require.NoError(t, err, string(output))
}

func TestRecipe(t *testing.T) {
	// RECIPE
}
