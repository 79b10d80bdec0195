using System.Net;
using System.Security.Authentication;
using System.Text.RegularExpressions;
using Amazon.Runtime;
using Amazon.Runtime.Internal;
using Torc.Platform.Settings;

namespace Torc.Services.Backups.Destinations;

/// <summary>
/// Turns a failure of the S3 library into a message for the operator, and decides whether it is transient. A server's
/// message may quote the request, so credentials and signatures are removed from it.
/// </summary>
internal sealed partial class S3Errors(string address, SettingValues settings)
{
    private const int MessageLengthMax = 300;
    private const string RegionHeader = "x-amz-bucket-region";

    /// <summary>These come with a status of 400, 403 or 409, although a new attempt can succeed.</summary>
    private static readonly string[] TransientCodes =
    [
        "BadDigest", "IncompleteBody", "XAmzContentSHA256Mismatch", "RequestTimeout", "RequestTimeTooSkewed",
        "OperationAborted", "ExpiredToken", "Throttling", "IDPCommunicationError",
    ];

    private readonly string _region = settings.Get(BackupSettings.Region);
    private readonly string[] _secrets =
        [settings.Get(BackupSettings.SecretKey), settings.Get(BackupSettings.AccessKey)];

    internal BackupException Explain(Exception error)
    {
        Exception[] causes = [.. CausesOf(error)];
        if (causes.OfType<AuthenticationException>().FirstOrDefault() is { } tls)
        {
            return new BackupException($"the TLS handshake with {address} failed: {Clean(tls.Message)}. If the "
                + $"server's certificate is from a private CA, set {BackupSettings.CaFile.Name}", error);
        }
        AmazonServiceException? reply = causes.OfType<AmazonServiceException>()
            .FirstOrDefault(static cause => cause.StatusCode >= HttpStatusCode.MultipleChoices);
        if (reply is not null)
        {
            string source = reply is Amazon.S3.AmazonS3Exception or AmazonUnmarshallingException
                ? address
                : $"the credentials service for {address}";
            string message = $"{source} returned {Describe(reply)}{RegionAdvice(causes)}";
            return new BackupException(message, error) { IsTransient = IsTransient(reply) };
        }
        string why = error is OperationCanceledException
            ? "the request timed out"
            : Clean(string.Join(": ", causes.Select(static cause => cause.Message.TrimEnd('.')).Distinct()));
        return new BackupException($"cannot reach {address}: {why}", error) { IsTransient = causes.Any(IsNetworkError) };
    }

    private static IEnumerable<Exception> CausesOf(Exception error)
    {
        for (Exception? cause = error; cause is not null; cause = cause.InnerException)
            yield return cause;
    }

    private static bool IsTransient(AmazonServiceException reply) => reply.StatusCode switch
    {
        HttpStatusCode.NotImplemented or HttpStatusCode.InsufficientStorage => false,
        >= HttpStatusCode.InternalServerError or HttpStatusCode.RequestTimeout
            or HttpStatusCode.TooManyRequests => true,
        _ => TransientCodes.Contains(reply.ErrorCode),
    };

    /// <summary>
    /// Whether an exception is a network error. A truncated or corrupt reply counts as one, but a missing credentials
    /// token file does not.
    /// </summary>
    private static bool IsNetworkError(Exception cause) => cause
        is HttpRequestException or OperationCanceledException or TimeoutException
        or AmazonUnmarshallingException or System.Net.Sockets.SocketException
        or (IOException and not (FileNotFoundException or DirectoryNotFoundException));

    private string Describe(AmazonServiceException reply)
    {
        string status = $"{(int)reply.StatusCode} {Clean(reply.ErrorCode ?? "")}".TrimEnd();
        return reply is AmazonUnmarshallingException ? status : $"{status}: {Clean(reply.Message)}";
    }

    private string RegionAdvice(Exception[] causes)
    {
        string? region = causes.OfType<HttpErrorResponseException>().Select(static cause => cause.Response)
            .FirstOrDefault(static response => response.IsHeaderPresent(RegionHeader))?.GetHeaderValue(RegionHeader);
        return string.IsNullOrEmpty(region) || region == _region
            ? ""
            : $". The bucket is in another region: set {BackupSettings.Region.Name} = {Clean(region)}";
    }

    private string Clean(string text)
    {
        text = SignaturePart().Replace(text, "$1=(hidden)");
        foreach (string secret in _secrets.Where(static secret => secret.Length > 0))
            text = Regex.Replace(text, $@"(?<!\w){Regex.Escape(secret)}(?!\w)", "(hidden)");
        text = Blanks().Replace(text, " ").Trim().TrimEnd('.');
        return text.Length <= MessageLengthMax ? text : text[..MessageLengthMax] + "...";
    }

    [GeneratedRegex(@"(Credential|Signature|Security-Token)[=:][^\s,&]+", RegexOptions.IgnoreCase)]
    private static partial Regex SignaturePart();

    [GeneratedRegex(@"[\s\p{C}]+")]
    private static partial Regex Blanks();
}
