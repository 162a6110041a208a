package clustertest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	authenticationv1 "k8s.io/api/authentication/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// containerSetup starts a container on a read-only root. Its arguments are the root folder, the program, the user, the
// pod's address, pairs of a writable volume and its path, "--", and the command.
const containerSetup = connect + `
root=$0 program=$1 user=$2 address=$3; shift 3
connect "$address" "$address"
hostname "$HOSTNAME"
mkdir "$root/proc" "$root/dev"; touch "$root/program"
mount --bind -o ro "$root" "$root"
mount --bind "$program" "$root/program"; mount --rbind /proc "$root/proc"; mount --rbind /dev "$root/dev"
while [ "$1" != -- ]; do chown "$user" "$1"; mount --bind "$1" "$root$2"; shift 2; done; shift
exec nsenter --net="/run/netns/$address" chroot --userspec="$user" "$root" /program "$@"
`

// arguments has the CMD of images.
var arguments = map[string][]string{"sluice": {"serve", "--config", "/etc/sluice/sluice.yaml"}}

// command prepares the container's files, and returns its process. It waits for the Secrets and ConfigMaps.
func (p *pod) command(ctx context.Context, program string) (*exec.Cmd, error) {
	container, root := p.Spec.Containers[0], filepath.Join(p.cluster.dir, string(p.UID))
	args := []string{"--mount", "--uts", "sh", "-ec", containerSetup, root, program, "65532:65532", p.address}
	files := map[string][]byte{"/etc/resolv.conf": fmt.Appendf(nil,
		"nameserver %s\nsearch %s.svc.cluster.local svc.cluster.local cluster.local\noptions ndots:5\n",
		NodeAddress, p.Namespace)}
	volumes := map[string]corev1.Volume{}
	for _, v := range p.Spec.Volumes {
		volumes[v.Name] = v
	}
	var errs []error
	for _, mount := range container.VolumeMounts {
		v := volumes[mount.Name]
		if v.EmptyDir != nil || v.PersistentVolumeClaim != nil {
			folder := root + "." + v.Name
			if claim := v.PersistentVolumeClaim; claim != nil {
				folder = filepath.Join(p.cluster.dir, p.Namespace+"."+claim.ClaimName)
			}
			args = append(args, folder, mount.MountPath)
			errs = append(errs, os.MkdirAll(folder, 0o755), os.MkdirAll(root+mount.MountPath, 0o755))
		}
		for _, source := range sources(v) {
			errs = append(errs, retry(p.deleted, func(ctx context.Context) error {
				content, err := p.read(ctx, source)
				for name, data := range content {
					files[filepath.Join(mount.MountPath, name)] = data
				}
				return err
			}))
		}
	}
	for name, data := range files {
		errs = append(errs, os.MkdirAll(filepath.Dir(root+name), 0o755), os.WriteFile(root+name, data, 0o644))
	}
	if container.Args == nil {
		container.Args = arguments[container.Name]
	}
	cmd := exec.CommandContext(ctx, "unshare", append(append(args, "--"), container.Args...)...)
	errs = append(errs, retry(p.deleted, func(ctx context.Context) (err error) {
		cmd.Env, err = p.environment(ctx)
		return err
	}))
	return cmd, errors.Join(errs...)
}

// sources returns where the files of a volume come from.
func sources(v corev1.Volume) []corev1.VolumeProjection {
	switch {
	case v.Projected != nil:
		return v.Projected.Sources
	case v.Secret != nil:
		name := corev1.LocalObjectReference{Name: v.Secret.SecretName}
		return []corev1.VolumeProjection{{Secret: &corev1.SecretProjection{
			LocalObjectReference: name, Items: v.Secret.Items}}}
	case v.ConfigMap != nil:
		return []corev1.VolumeProjection{{ConfigMap: &corev1.ConfigMapProjection{
			LocalObjectReference: v.ConfigMap.LocalObjectReference, Items: v.ConfigMap.Items}}}
	}
	return nil
}

// read returns the files of a source by their paths in the volume.
func (p *pod) read(ctx context.Context, source corev1.VolumeProjection) (map[string][]byte, error) {
	core, files := p.cluster.Client.CoreV1(), map[string][]byte{}
	var items []corev1.KeyToPath
	switch {
	case source.Secret != nil:
		secret, err := core.Secrets(p.Namespace).Get(ctx, source.Secret.Name, metav1.GetOptions{})
		if err != nil {
			return nil, err
		}
		files, items = secret.Data, source.Secret.Items
	case source.ConfigMap != nil:
		config, err := core.ConfigMaps(p.Namespace).Get(ctx, source.ConfigMap.Name, metav1.GetOptions{})
		if err != nil {
			return nil, err
		}
		for key, text := range config.Data {
			files[key] = []byte(text)
		}
		items = source.ConfigMap.Items
	case source.ServiceAccountToken != nil:
		token, err := core.ServiceAccounts(p.Namespace).CreateToken(ctx, p.Spec.ServiceAccountName,
			&authenticationv1.TokenRequest{}, metav1.CreateOptions{})
		if err != nil {
			return nil, err
		}
		files[source.ServiceAccountToken.Path] = []byte(token.Status.Token)
	case source.DownwardAPI != nil:
		for _, item := range source.DownwardAPI.Items {
			files[item.Path] = []byte(p.field(item.FieldRef))
		}
	}
	if items == nil {
		return files, nil
	}
	chosen := map[string][]byte{}
	for _, item := range items {
		chosen[item.Path] = files[item.Key]
	}
	return chosen, nil
}

// environment returns the container's variables.
func (p *pod) environment(ctx context.Context) ([]string, error) {
	variables := []string{"PATH=" + os.Getenv("PATH"), "HOSTNAME=" + p.Name,
		"KUBERNETES_SERVICE_HOST=" + apiService, "KUBERNETES_SERVICE_PORT=443"}
	for _, v := range p.Spec.Containers[0].Env {
		if from := v.ValueFrom; from != nil && from.FieldRef != nil {
			v.Value = p.field(from.FieldRef)
		} else if from != nil {
			secret, err := p.read(ctx, corev1.VolumeProjection{Secret: &corev1.SecretProjection{
				LocalObjectReference: from.SecretKeyRef.LocalObjectReference}})
			if err != nil {
				return nil, err
			}
			v.Value = string(secret[from.SecretKeyRef.Key])
		}
		variables = append(variables, v.Name+"="+v.Value)
	}
	return variables, nil
}

func (p *pod) field(f *corev1.ObjectFieldSelector) string {
	fields := map[string]string{"name": p.Name, "namespace": p.Namespace, "podIP": p.address}
	return fields[f.FieldPath[strings.LastIndexByte(f.FieldPath, '.')+1:]]
}
