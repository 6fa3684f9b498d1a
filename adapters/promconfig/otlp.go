package promconfig

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/prometheus/common/model"
	"github.com/prometheus/otlptranslator"
	"github.com/prometheus/prometheus/config"
	"go.yaml.in/yaml/v2"

	"github.com/raftmetrics/raftmetrics/domain/target"
)

// addOTLP adds the otlp section. If it is invalid, the previous one stays in use, so that no series changes its name.
func (r *reader) addOTLP(section *node) {
	otlp := config.DefaultOTLPConfig
	if section != nil && !isNull(section) {
		err := r.decode(subject{part: target.PartFile}, section, func(text []byte) error {
			if err := yaml.UnmarshalStrict(text, &otlp); err != nil {
				return err
			}
			otlp.TranslationStrategy = cmp.Or(otlp.TranslationStrategy, config.DefaultOTLPConfig.TranslationStrategy)
			return checkStrategy(otlp.TranslationStrategy, r.setup.Config.GlobalConfig.MetricNameValidationScheme)
		})
		if err != nil {
			err = fmt.Errorf("otlp, line %d: %w", section.Line, err)
			r.setup.Err = errors.Join(r.setup.Err, err)
			r.setup.Failures = append(r.setup.Failures, target.NewFailure(target.PartFile, "", "%v", err))
			otlp = r.previous.Config.OTLPConfig
		}
	}
	r.setup.Config.OTLPConfig = otlp
}

// checkStrategy rejects the translation strategies that Prometheus rejects.
func checkStrategy(strategy otlptranslator.TranslationStrategyOption, scheme model.ValidationScheme) error {
	switch strategy {
	case otlptranslator.UnderscoreEscapingWithSuffixes, otlptranslator.UnderscoreEscapingWithoutSuffixes:
		return nil
	case otlptranslator.NoUTF8EscapingWithSuffixes, otlptranslator.NoTranslation:
		if scheme == model.LegacyValidation {
			return fmt.Errorf("translation_strategy %s needs metric_name_validation_scheme: utf8", strategy)
		}
		return nil
	}
	return fmt.Errorf("translation_strategy %q is unknown; use %s, %s, %s or %s", strategy,
		otlptranslator.UnderscoreEscapingWithSuffixes, otlptranslator.UnderscoreEscapingWithoutSuffixes,
		otlptranslator.NoUTF8EscapingWithSuffixes, otlptranslator.NoTranslation)
}
