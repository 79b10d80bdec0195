using Torc.Platform.Settings;

namespace Torc.Platform.Tls;

/// <summary>
/// Reloads a node's <see cref="TlsPolicy"/> when its settings or certificate files change. It compares file contents
/// instead of modification times, so it notices any way of replacing a file. If the new files are invalid, the last
/// valid policy stays in effect.
/// </summary>
internal sealed class TlsReloader
{
    private static readonly TimeSpan ReminderInterval = TimeSpan.FromDays(1);
    private readonly Lock _gate = new();
    private readonly ILogger _log;
    private volatile TlsPolicy _current;
    private TlsPolicy? _validated;
    private string _lastError = "";
    private volatile string _problem = "";
    private string _logged = "";
    private DateTime _loggedAt;

    /// <param name="live">The node's settings. A change that would make the TLS policy invalid is rejected.</param>
    /// <param name="initial">The initial policy, built from the current settings.</param>
    /// <param name="log">The node's log.</param>
    internal TlsReloader(LiveSettings live, TlsPolicy initial, ILogger log)
    {
        _log = log;
        _current = initial;
        Apply(initial);
        live.Validating += (before, next) => _validated = TlsSettings.PolicySettings.All(
            setting => setting.IsSame(before.EntryOf(setting).Value, next.EntryOf(setting).Value))
            ? null
            : TlsPolicy.Load(next);
        live.Changed += (_, _) =>
        {
            if (_validated is { } policy)
                Apply(policy);
        };
    }

    internal TlsPolicy Current => _current;

    /// <summary>Whether the files on disk are invalid, so that previously loaded ones remain in use.</summary>
    internal bool HasBadFiles => _problem.Length > 0;

    /// <summary>Returns one line for each problem that needs an operator's attention.</summary>
    internal IEnumerable<string> Warnings(DateTime utcNow) => _problem is { Length: > 0 } problem ? Current.ExpiryWarnings(utcNow).Prepend(problem) : Current.ExpiryWarnings(utcNow);

    /// <summary>
    /// Rereads the files, logs new warnings, and repeats unchanged warnings once a day. It is called about once a
    /// second, by one thread at a time, and may block on the disk.
    /// </summary>
    internal void Poll(DateTime utcNow)
    {
        TlsPolicy before = _current;
        try
        {
            TlsPolicy read = before.Reload();
            lock (_gate)
            {
                if (read != before && _current == before)
                    Apply(read);
            }
            _problem = _lastError = "";
        }
        catch (SettingException error)
        {
            // A certificate and its key are not replaced atomically, so report only an error that repeats.
            if (error.Message == _lastError)
                _problem = $"the previously loaded certificates remain in use. {error.Message.TrimEnd('.')}";
            _lastError = error.Message;
        }
        string[] warnings = [.. Warnings(utcNow)];
        string all = string.Join('\n', warnings);
        if (all == _logged && utcNow - _loggedAt < ReminderInterval)
            return;
        (_logged, _loggedAt) = (all, utcNow);
        // Log each as a security warning.
        foreach (string warning in warnings)
            _log.Unsafe(warning);
    }

    private void Apply(TlsPolicy policy)
    {
        lock (_gate)
            _current = policy;
        if (policy.NodeCertificate?.TargetCertificate is not { } own)
            return;
        string name = CertificateInfo.Name(own), end = CertificateInfo.FormatTime(CertificateInfo.Expiry(own));
        string[] modes = [.. new[] { TlsSettings.Clients, TlsSettings.Peers, TlsSettings.Http }.Select(port => port.Show(policy.ModeOf(port)))];
        // Log the modes and the certificate that are now in effect.
        _log.TlsCounts(modes[0], modes[1], modes[2], name, end);
    }
}
