# A push tests that the labs and packs grade correctly. "New pipeline" on the default branch grades
# submissions/ASSIGNMENT against labs/packs/ASSIGNMENT.toml. README.md lists the settings.
#
# Labs need namespaces and mounts, so the runner's containers must be privileged. Use only runners
# whose machine is discarded after the job, such as those of GitLab.com.

# Never add merge requests: whoever can change the files that a job runs can read its variables.
workflow:
  rules:
    - if: $CI_PIPELINE_SOURCE == "push"
    - if: $CI_PIPELINE_SOURCE == "web" && $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH

variables:
  ASSIGNMENT:
    description: The name of a pack in labs/packs, and of its folder in submissions
    value: homework-1

stages: [build, test, report]

default:
  image: debian:trixie-slim
  before_script:
    - export PATH="$CI_PROJECT_DIR/.kubedrill:$PATH"

.runs-labs:
  stage: test
  needs: [kubedrill]
  before_script:
    - export PATH="$CI_PROJECT_DIR/.kubedrill:$PATH"
    # The nodes use the programs of this image. Add what your labs and your students need.
    - apt-get -qq update
    - apt-get -qq install --yes --no-install-recommends curl iproute2 jq less nano openssl procps
    - kubedrill doctor

# Downloads or builds the program once for all jobs.
kubedrill:
  stage: build
  image: rust:1-trixie
  timeout: 1h
  cache:
    key: kubedrill
    paths: [.kubedrill]
  script:
    - |
      program=$CI_PROJECT_DIR/.kubedrill/kubedrill
      cd "$(mktemp -d)"
      if [ -n "$KUBEDRILL_RELEASE_URL" ]; then
        name=kubedrill-$(uname -m)
        curl --fail --silent --show-error --location --retry 3 --proto =https,file \
          --proto-redir =https --remote-name-all "$KUBEDRILL_RELEASE_URL/{SHA256SUMS,$name}"
        grep " $name\$" SHA256SUMS | sha256sum --check
        rm -f "$program.commit"
        install -D "$name" "$program"
      else
        git init --quiet
        git fetch --quiet --depth 1 -- "${KUBEDRILL_REPOSITORY:?set this variable; see README.md}" \
          "${KUBEDRILL_REF:-HEAD}"
        commit=$(git rev-parse FETCH_HEAD)
        if [ "$commit" != "$(cat "$program.commit" 2>/dev/null)" ]; then
          git checkout --quiet "$commit"
          CARGO_TARGET_DIR=target cargo build --release --locked --bin kubedrill
          install -D target/release/kubedrill "$program"
          echo "$commit" >"$program.commit"
        fi
      fi
    - kubedrill --version
  artifacts:
    paths: [.kubedrill]
    expire_in: 1 week

prove:
  extends: .runs-labs
  rules:
    - if: $CI_PIPELINE_SOURCE == "push"
  script:
    # Status 1 means that there are only warnings.
    - kubedrill lint labs || [ $? = 1 ]
    - kubedrill verify labs labs/packs

grade:
  extends: .runs-labs
  rules:
    - if: $CI_PIPELINE_SOURCE == "web"
  # The number of machines.
  parallel: 2
  # The only job that gets KUBEDRILL_SECRET, if the variable has this scope.
  environment:
    name: grading
    action: access
  timeout: 3h
  variables:
    # Less than the job has, which leaves time to keep the results.
    RUNNER_SCRIPT_TIMEOUT: 150m
  retry: 1
  # A retry continues with the results of the last attempt.
  cache:
    key: results-$CI_PIPELINE_ID-$CI_NODE_INDEX
    paths: [results]
    when: always
  script:
    - |
      if [ "$CI_PROJECT_VISIBILITY" != private ]; then
        echo "make this project private: others could read the grades"
        exit 1
      fi
      : "${KUBEDRILL_SECRET:?set this variable; see README.md}"
    - |
      kubedrill grade "labs/packs/$ASSIGNMENT.toml" --class "submissions/$ASSIGNMENT" \
        --shard "${CI_NODE_INDEX:-1}/$CI_NODE_TOTAL" --results results --time-limit 300 --no-fail
  artifacts:
    paths: [results]
    when: always
    access: developer
    expire_in: 30 days

report:
  stage: report
  needs: [kubedrill, grade]
  rules:
    # Also if a shard has failed: the report says what is missing.
    - if: $CI_PIPELINE_SOURCE == "web"
      when: always
  script:
    - |
      mkdir -p results gradebook
      status=0
      kubedrill report results --format csv >gradebook/grades.csv || status=$?
      kubedrill report results --format html >gradebook/report.html || status=$?
      kubedrill report results --format junit >gradebook/junit.xml || status=$?
      exit "$status"
  artifacts:
    paths: [gradebook]
    reports:
      junit: gradebook/junit.xml
    when: always
    access: developer
    expire_in: 30 days
