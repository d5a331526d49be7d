#!/bin/bash
# Stylize a folder of videos on a Slurm cluster; four jobs coordinate through the file system alone.
#
#     sbatch examples/slurm.sh /shared/shots /shared/stylized
#
# A job that is killed or runs out of time loses at most ten seconds of video: the others resume its work,
# as does repeating the command.
#SBATCH --job-name=scenivid
#SBATCH --array=1-4
#SBATCH --ntasks=1
#SBATCH --gpus-per-task=1
#SBATCH --cpus-per-task=8
#SBATCH --mem=16G
#SBATCH --time=24:00:00
#SBATCH --requeue
#SBATCH --signal=TERM@30
set -eu
# srun doesn't inherit --cpus-per-task, since Slurm 22.05: "NOTE" at that option in the manual of sbatch.
exec srun --cpus-per-task="$SLURM_CPUS_PER_TASK" \
    scenivid batch "$1" "$2" --shard "$SLURM_ARRAY_TASK_ID/$SLURM_ARRAY_TASK_COUNT" --resume --workers auto
