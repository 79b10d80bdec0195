namespace Torc.Platform.Settings;

/// <summary>
/// The settings currently in effect: the startup values plus later changes. They form an immutable snapshot that is
/// swapped, so several settings can change atomically. Code that uses a changeable setting must read <see cref="Current"/>
/// each time, or subscribe to <see cref="Changed"/>.
/// </summary>
/// <param name="start">The settings at startup.</param>
/// <param name="readAgain">
/// Reloads the settings from the original options and environment, and the current contents of the file.
/// </param>
internal sealed class LiveSettings(SettingValues start, Func<SettingValues> readAgain)
{
    internal const string ConfigSetSource = "CONFIG SET";
    private readonly Lock _gate = new();
    private SettingValues _loaded = start;
    private volatile SettingValues _current = start;

    internal SettingValues Current => _current;

    /// <summary>
    /// Raised under the lock before each change, with the current and proposed values. A handler rejects the change by
    /// throwing <see cref="SettingException"/>.
    /// </summary>
    internal event Action<SettingValues, SettingValues>? Validating;

    /// <summary>Raised under the lock after each change, with the old and new values.</summary>
    internal event Action<SettingValues, SettingValues>? Changed;

    /// <summary>
    /// Implements CONFIG SET, applying all changes or none. Returns null on success, or an error message that follows
    /// Redis's wording where possible.
    /// </summary>
    internal string? Configure(IEnumerable<KeyValuePair<string, string>> requested)
    {
        var changes = new Dictionary<string, ConfiguredValue>(StringComparer.Ordinal);
        string last = "";
        lock (_gate)
        {
            foreach ((string given, string text) in requested)
            {
                if (SettingTable.Find(given) is not { } setting)
                    return $"Unknown option or number of arguments for CONFIG SET - '{given}'";
                last = given;
                if (setting.Parse(text) is not { } value)
                    return ConfigSetError(given, setting.InvalidValueError);
                // CONFIG GET reports a renamed setting under both names, and a client may send that reply back.
                if (!changes.TryAdd(setting.Name, new ConfiguredValue(value, ConfigSetSource))
                    && (setting.OldName is null || !setting.IsSame(value, changes[setting.Name].Value)))
                    return ConfigSetError(given, "duplicate parameter");
                if (!setting.IsRuntimeMutable && !setting.IsSame(value, _current.EntryOf(setting).Value))
                    return ConfigSetError(given, $"can't set immutable config: {setting.HowToChange}");
            }
            return TryApply(changes, out string problem) ? null : ConfigSetError(last, problem);
        }
    }

    /// <summary>
    /// Reloads the settings, and applies those that have changed since the last load and can change at run time. A
    /// value from CONFIG SET is kept unless its line in the file has also changed. Nothing is applied if any setting is
    /// invalid, or if the file has become empty, as an editor can cause on a full disk.
    /// </summary>
    /// <returns>
    /// Warnings to log: the changes that cannot take effect at run time, or the reason why the reload failed.
    /// </returns>
    internal IReadOnlyList<string> Reload()
    {
        lock (_gate)
        {
            SettingValues read;
            try
            {
                read = readAgain();
            }
            catch (SettingException error)
            {
                return [$"nothing was changed: {error.Message}"];
            }
            if (_loaded.UsesFile && !read.UsesFile)
                return [$"nothing was changed: {read.ConfigFile} no longer contains any settings. Restart the node if "
                    + "that is intended"];
            var changes = new Dictionary<string, ConfiguredValue>(StringComparer.Ordinal);
            var warnings = new List<string>(read.Warnings);
            foreach (Setting setting in SettingTable.All)
            {
                ConfiguredValue written = read.EntryOf(setting);
                if (setting.IsRuntimeMutable && !IsSame(setting, written, _loaded.EntryOf(setting)))
                    changes[setting.Name] = written;
                if (!setting.IsRuntimeMutable && !IsSame(setting, written, _current.EntryOf(setting)))
                    warnings.Add($"{setting.Name} ({written.Source}) is now {setting.Show(written.Value)}, but the node "
                        + $"keeps using {setting.Show(_current.EntryOf(setting).Value)}: {setting.HowToChange}");
            }
            if (!TryApply(changes, out string problem))
                return [$"nothing was changed: {problem}"];
            _loaded = read;
            return warnings;
        }
    }

    /// <summary>
    /// Implements CONFIG REWRITE, saving the changes from CONFIG SET to the settings file. Returns an error message, or
    /// null on success.
    /// </summary>
    internal string? Rewrite()
    {
        lock (_gate)
        {
            if (_current.ConfigFile.Length == 0)
                return "The server is running without a config file";
            try
            {
                readAgain();
            }
            catch (SettingException error)
            {
                return $"Rewriting config file: the file contains an error that would keep the node from starting: "
                    + $"{error.Message}";
            }
            Setting[] changed = [.. SettingTable.All.Where(setting => _current.EntryOf(setting).Source == ConfigSetSource)];
            try
            {
                SettingsFile.Save(_current.ConfigFile, changed.ToDictionary(static setting => setting.Name, setting => setting.Write(_current.EntryOf(setting).Value)));
            }
            catch (SettingException error)
            {
                return $"Rewriting config file: {error.Message}";
            }
            string[] overridden = [.. changed.Where(setting => _loaded.OverridesFile(setting)).Select(setting =>
                $"{setting.Name} is also set by {_loaded.SourceOf(setting)}")];
            return overridden.Length == 0
                ? null
                : $"the file was rewritten, but {string.Join(", ", overridden)}, which overrides the file at the next "
                    + "start. Change it there too";
        }
    }

    private bool TryApply(Dictionary<string, ConfiguredValue> changes, out string problem)
    {
        problem = "";
        try
        {
            SettingValues before = _current, next = before.With(changes);
            if ((before.ClusterSecrets.Count == 0) != (next.ClusterSecrets.Count == 0))
                throw new SettingException(
                    $"{SettingTable.ClusterSecret.Name}: nodes with a secret and nodes without one refuse each other. "
                    + "Stop all nodes of the cluster, then start them with the same secret");
            Validating?.Invoke(before, next);
            _current = next;
            Changed?.Invoke(before, _current);
            return true;
        }
        catch (SettingException error)
        {
            problem = error.Message;
            return false;
        }
    }

    /// <summary>
    /// Compares the values, and also the raw text that Torc's first version would have used as the value.
    /// </summary>
    private static bool IsSame(Setting setting, ConfiguredValue one, ConfiguredValue other) => setting.IsSame(one.Value, other.Value) && one.LegacyText == other.LegacyText;

    internal static string ConfigSetError(string name, string why) => $"CONFIG SET failed (possibly related to argument '{name}') - {why}";
}
