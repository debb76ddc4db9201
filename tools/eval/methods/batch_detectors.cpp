#include "tools/eval/methods/batch_detectors.hpp"

#include <libsvm/svm.h>

#include <cmath>

namespace driftlock {
namespace {

constexpr double kLeastScale = 1e-12;

// libsvm ends a row with index -1.
void fill(std::span<const double> row, std::span<svm_node> nodes) {
  for (std::size_t i = 0; i < row.size(); ++i) nodes[i] = {static_cast<int>(i) + 1, row[i]};
  nodes[row.size()] = {-1, 0.0};
}

svm_parameter parameters(double nu, std::size_t columns) {
  svm_parameter parameter{};
  parameter.svm_type = ONE_CLASS;
  parameter.kernel_type = RBF;
  parameter.gamma = 1.0 / static_cast<double>(columns);
  parameter.nu = nu;
  parameter.cache_size = 200.0;  // MB
  parameter.eps = 1e-3;
  parameter.shrinking = 1;
  return parameter;
}

}  // namespace

IsolationForest::IsolationForest(const Matrix& data, std::uint64_t seed, std::size_t trees,
                                 std::size_t sample)
    : trees_(trees), normal_path_(mean_search_path(std::min(sample, data.rows()))) {
  Random random(seed);
  for (IsolationTree& tree : trees_) {
    auto rows = sample_of(data.rows(), sample, random);
    tree.grow(data, rows, random);
  }
}

double IsolationForest::score(std::span<const double> row) const {
  double length = 0.0;
  for (const IsolationTree& tree : trees_) {
    double path = 0.0;
    IsolationTree::path_lengths({&tree, 1}, row, {&path, 1});
    length += path;
  }
  return std::exp2(-length / static_cast<double>(trees_.size()) / normal_path_);
}

Standardizer::Standardizer(const Matrix& data) : means_(data.columns()), scales_(data.columns()) {
  const auto rows = static_cast<double>(data.rows());
  for (std::size_t column = 0; column < data.columns(); ++column) {
    double sum = 0.0;
    for (std::size_t i = 0; i < data.rows(); ++i) sum += data.at(i, column);
    means_[column] = sum / rows;
    double squares = 0.0;
    for (std::size_t i = 0; i < data.rows(); ++i) {
      const double off = data.at(i, column) - means_[column];
      squares += off * off;
    }
    const double deviation = std::sqrt(squares / rows);
    scales_[column] = deviation > kLeastScale ? 1.0 / deviation : 1.0;
  }
}

void Standardizer::apply(std::span<const double> row, std::span<double> out) const {
  for (std::size_t i = 0; i < row.size(); ++i) out[i] = (row[i] - means_[i]) * scales_[i];
}

// The model refers to the rows it was trained on: they live as long as it does.
struct OneClassSvm::Model {
  std::vector<svm_node> nodes;
  std::vector<svm_node*> rows;
  std::vector<double> labels;
  svm_model* model = nullptr;
};

OneClassSvm::OneClassSvm(const Matrix& data, double nu)
    : standardizer_(data), model_(std::make_unique<Model>()) {
  const std::size_t stride = data.columns() + 1;
  model_->nodes.resize(data.rows() * stride);
  model_->labels.assign(data.rows(), 1.0);
  std::vector<double> standardized(data.columns());
  for (std::size_t i = 0; i < data.rows(); ++i) {
    standardizer_.apply(data.row(i), standardized);
    fill(standardized, {&model_->nodes[i * stride], stride});
    model_->rows.push_back(&model_->nodes[i * stride]);
  }
  svm_problem problem{};
  problem.l = static_cast<int>(data.rows());
  problem.x = model_->rows.data();
  problem.y = model_->labels.data();
  const svm_parameter parameter = parameters(nu, data.columns());
  DRIFTLOCK_ASSERT(svm_check_parameter(&problem, &parameter) == nullptr);
  svm_set_print_string_function([](const char*) {});
  model_->model = svm_train(&problem, &parameter);
}

OneClassSvm::~OneClassSvm() {
  svm_free_and_destroy_model(&model_->model);
}

double OneClassSvm::score(std::span<const double> row) const {
  std::vector<double> standardized(row.size());
  standardizer_.apply(row, standardized);
  std::vector<svm_node> nodes(row.size() + 1);
  fill(standardized, nodes);
  double decision = 0.0;
  svm_predict_values(model_->model, nodes.data(), &decision);
  return -decision;
}

CombinedBatch::CombinedBatch(const Matrix& data, std::uint64_t seed, double nu)
    : forest_(data, seed), svm_(data, nu), forest_tail_(data.rows()), svm_tail_(data.rows()) {
  for (std::size_t i = 0; i < data.rows(); ++i) {
    forest_tail_.learn(forest_.score(data.row(i)));
    svm_tail_.learn(svm_.score(data.row(i)));
  }
  forest_tail_.refit();
  svm_tail_.refit();
}

double CombinedBatch::score(std::span<const double> row) const {
  return forest_tail_.strangeness(forest_.score(row)) + svm_tail_.strangeness(svm_.score(row));
}

}  // namespace driftlock
