using System.Runtime.InteropServices;
using Torc.Platform.Data;
using Torc.Platform.Logging;
using Torc.Platform.Settings;

namespace Torc.Hosting;

/// <summary>
/// Reloads the settings on SIGHUP, instead of letting the signal terminate the node, and logs setting changes and
/// warnings.
/// </summary>
internal sealed class SettingsReloader : IDisposable
{
    private readonly LiveSettings _live;
    private readonly ILogger _log;
    private readonly PosixSignalRegistration _hangUp;

    internal SettingsReloader(LiveSettings live, ILogger log)
    {
        _live = live;
        _log = log;
        live.Changed += LogChanges;
        _hangUp = PosixSignalRegistration.Create(PosixSignal.SIGHUP, OnHangUp);
    }

    /// <summary>
    /// Logs the settings' warnings at startup. Also warns about secrets that Torc's first version parsed differently,
    /// but only once, and not for a new data directory.
    /// </summary>
    internal void LogStartupWarnings(NodeStorage storage)
    {
        SettingValues settings = _live.Current;
        foreach (string warning in settings.Warnings)
            _log.SettingWarning(warning);
        if (settings.Get(SettingTable.Storage) == StorageChoice.Memory && LegacyDataPath.HoldsNode(settings.Get(SettingTable.Data)))
            _log.SettingWarning(
                $"storage is memory ({settings.SourceOf(SettingTable.Storage)}): the data in "
                + $"{settings.Get(SettingTable.Data)} is left untouched, and this node starts empty");
        foreach (Setting setting in SettingTable.All.Where(setting => setting.IsSecret && settings.EntryOf(setting).LegacyText is not null))
        {
            string notice = settings.EntryOf(setting).Value is string { Length: 0 }
                ? $"{setting.Name} ({settings.SourceOf(setting)}) is empty, so none is required. Torc's first version "
                    + "treated the quotes as the value"
                : $"{setting.Name} ({settings.SourceOf(setting)}): enclosing quotes, a trailing comment and the line "
                    + "ending are not part of the value. Torc's first version included them, so the value is also "
                    + "accepted with them";
            if (!storage.IsNew && OneTimeNotices.TryAdd(storage.Name, notice))
                _log.SettingWarning(notice);
        }
    }

    public void Dispose() => _hangUp.Dispose();

    private void OnHangUp(PosixSignalContext context)
    {
        context.Cancel = true;
        _log.SettingsReadAgain(_live.Current.ConfigFile.Length == 0 ? "there is no settings file" : _live.Current.ConfigFile);
        foreach (string warning in _live.Reload())
            _log.SettingWarning(warning);
    }

    private void LogChanges(SettingValues before, SettingValues now)
    {
        foreach (Setting setting in SettingTable.All)
        {
            object was = before.EntryOf(setting).Value, value = now.EntryOf(setting).Value;
            if (setting.IsSame(was, value))
                continue;
            if (setting.IsSecret)
                _log.SecretChanged(setting.Name, now.SourceOf(setting));
            else
                _log.SettingChanged(setting.Name, setting.Show(value), now.SourceOf(setting), setting.Show(was));
        }
    }
}
