# A Ray cluster of three machines for `scenivid … --ray`:
#
#     ray up examples/ray-cluster.yaml
#     ray exec examples/ray-cluster.yaml 'scenivid batch /shared/shots /shared/stylized --ray auto'
#     ray down examples/ray-cluster.yaml
#
# All machines have the same Python, and see /shared under this name. /shared/scenivid is a copy of this repository.
cluster_name: scenivid
provider:
  type: local
  head_ip: 192.0.2.10
  worker_ips: [192.0.2.11, 192.0.2.12]
auth:
  ssh_user: render
min_workers: 2
max_workers: 2
setup_commands:
  - test -d /shared || { echo "mount /shared on every machine first"; exit 1; }
  - pip install "/shared/scenivid[cluster]"
head_start_ray_commands:
  - ray stop
  - ray start --head --port=6379 --autoscaling-config=~/ray_bootstrap_config.yaml
worker_start_ray_commands:
  - ray stop
  - ray start --address=$RAY_HEAD_IP:6379
