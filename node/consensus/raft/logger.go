package raft

import (
	"context"
	"fmt"
	"log/slog"
)

// logger adapts slog to etcd.Logger. etcd logs nearly every step, so its info messages are demoted to debug level, and
// a message is formatted only if its level is enabled.
type logger struct{ log *slog.Logger }

func (l logger) write(level slog.Level, text func() string) {
	if l.log.Enabled(context.Background(), level) {
		l.log.Log(context.Background(), level, text())
	}
}

func (l logger) print(level slog.Level, v []any) {
	l.write(level, func() string { return fmt.Sprint(v...) })
}

func (l logger) printf(level slog.Level, format string, v []any) {
	l.write(level, func() string { return fmt.Sprintf(format, v...) })
}

func (l logger) Debug(v ...any)                   { l.print(slog.LevelDebug, v) }
func (l logger) Debugf(format string, v ...any)   { l.printf(slog.LevelDebug, format, v) }
func (l logger) Info(v ...any)                    { l.print(slog.LevelDebug, v) }
func (l logger) Infof(format string, v ...any)    { l.printf(slog.LevelDebug, format, v) }
func (l logger) Warning(v ...any)                 { l.print(slog.LevelWarn, v) }
func (l logger) Warningf(format string, v ...any) { l.printf(slog.LevelWarn, format, v) }
func (l logger) Error(v ...any)                   { l.print(slog.LevelError, v) }
func (l logger) Errorf(format string, v ...any)   { l.printf(slog.LevelError, format, v) }
func (l logger) Fatal(v ...any)                   { panic(fmt.Sprint(v...)) }
func (l logger) Fatalf(format string, v ...any)   { panic(fmt.Sprintf(format, v...)) }
func (l logger) Panic(v ...any)                   { panic(fmt.Sprint(v...)) }
func (l logger) Panicf(format string, v ...any)   { panic(fmt.Sprintf(format, v...)) }
